// The machine's clock and random numbers, for Context::now and Context::random.
#pragma once

#include <cstdint>
#include <random>

#include "absl/time/clock.h"
#include "cluster/model/ids.h"

namespace keelson::control {

inline model::Millis SystemNow() { return absl::ToUnixMillis(absl::Now()); }
inline uint32_t SystemRandom() { return std::random_device()(); }

}  // namespace keelson::control
