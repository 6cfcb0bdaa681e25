// Guesses what a log entry changes, without decoding the entry.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/functional/function_ref.h"

namespace keelson::server {

// Returns the key of a put, or the first key that a transaction compares, as a part of `entry`.
// Empty for all other bytes.
std::string_view LikelyKey(std::string_view entry);

// Shows the single keys that the entry probably reads or writes. Any thread.
void ForEachLikelyKey(std::string_view entry, absl::FunctionRef<void(std::string_view)> visit);

// Returns the lease that the entry revokes, or the session that it closes, if it succeeds.
std::optional<int64_t> LikelyEndedLease(std::string_view entry);

// No lease has this id. It stands for an entry that may fence the cluster.
inline constexpr int64_t kEveryLease = 0;

}  // namespace keelson::server
