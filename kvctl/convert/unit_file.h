// Reads a unit file of systemd.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::kvctl {

struct Directive {
  std::string section = {};
  std::string key = {};
  std::string value = {};  // With %n, %N, %p and %i replaced.
  int line = 0;
};

// `unit` is a name such as web@1.service. InvalidArgument begins with the line.
absl::StatusOr<std::vector<Directive>> ReadUnitFile(const std::string& unit,
                                                    const std::string& text);

}  // namespace keelson::kvctl
