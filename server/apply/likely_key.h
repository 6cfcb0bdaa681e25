// Guesses which key a log entry writes, without decoding the entry.
#pragma once

#include <string_view>

namespace keelson::server {

// Returns the key of a put, or the first key that a transaction compares, as a part of `entry`.
// Empty for all other bytes.
std::string_view LikelyKey(std::string_view entry);

}  // namespace keelson::server
