// Guesses what a log entry changes, without decoding the entry.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace keelson::server {

// Returns the key of a put, or the first key that a transaction compares, as a part of `entry`.
// Empty for all other bytes.
std::string_view LikelyKey(std::string_view entry);

// Returns the lease that the entry revokes, or the session that it closes, if it succeeds.
std::optional<int64_t> LikelyEndedLease(std::string_view entry);

}  // namespace keelson::server
