// The time that a caller gives its call, as gRPC writes it: "100m" is 100 milliseconds.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace keelson::server {

// Nanoseconds of a unit, or 0 for a letter that is none.
constexpr int64_t GrpcTimeUnit(char unit) {
  constexpr int64_t kSecond = 1'000'000'000;
  switch (unit) {
    case 'H':
      return 3600 * kSecond;
    case 'M':
      return 60 * kSecond;
    case 'S':
      return kSecond;
    case 'm':
      return 1'000'000;
    case 'u':
      return 1'000;
    case 'n':
      return 1;
    default:
      return 0;
  }
}

// Parses one to eight digits and a unit. Nullopt if malformed. Values over thirty years count as
// thirty years, so that adding one to a clock cannot overflow.
constexpr std::optional<std::chrono::nanoseconds> ParseGrpcTimeout(std::string_view text) {
  constexpr size_t kMaxDigits = 8;
  constexpr int64_t kMax = 30 * 365 * 24 * GrpcTimeUnit('H');
  if (text.size() < 2 || text.size() > kMaxDigits + 1) return std::nullopt;
  const int64_t unit = GrpcTimeUnit(text.back());
  if (unit == 0) return std::nullopt;
  int64_t value = 0;
  for (const char c : text.substr(0, text.size() - 1)) {
    if (c < '0' || c > '9') return std::nullopt;
    value = value * 10 + (c - '0');
  }
  return std::chrono::nanoseconds(value > kMax / unit ? kMax : value * unit);
}

}  // namespace keelson::server
