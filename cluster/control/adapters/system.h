// The machine's clock and random numbers, for Context::now and Context::random, and its resolver.
#pragma once

#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include "absl/time/clock.h"
#include "cluster/model/ids.h"
#include "cluster/web/http.h"

namespace keelson::control {

inline model::Millis SystemNow() { return absl::ToUnixMillis(absl::Now()); }
inline uint32_t SystemRandom() { return std::random_device()(); }

// Blocks. Empty if the name has no address, or if the resolver fails.
inline std::vector<std::string> SystemAddressesOf(const std::string& name) {
  return web::Resolve(name).value_or(std::vector<std::string>());
}

}  // namespace keelson::control
