// Formats a size for a message.
#pragma once

#include <cstdint>
#include <iterator>
#include <string>

#include "absl/strings/str_format.h"

namespace keelson {

// "25 kB", "1.3 GB"
inline std::string HumanBytes(int64_t bytes) {
  constexpr const char* kUnits[] = {"B", "kB", "MB", "GB", "TB", "PB", "EB"};
  double amount = static_cast<double>(bytes);
  size_t unit = 0;
  while (amount >= 1000 && unit + 1 < std::size(kUnits)) {
    amount /= 1000;
    ++unit;
  }
  if (unit == 0 || amount >= 10) return absl::StrFormat("%.0f %s", amount, kUnits[unit]);
  return absl::StrFormat("%.1f %s", amount, kUnits[unit]);
}

}  // namespace keelson
