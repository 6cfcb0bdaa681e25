// The address at which users and visitors reach a host. Other hosts use HostInfo::address.
#pragma once

#include <optional>
#include <string>

#include "cluster/model/host_records.h"

namespace keelson::model {

// Its value is an IPv4 address. `kvctl init` and `node add` set it, and so may an operator.
inline constexpr char kPublicAddressLabel[] = "keelson.public-address";

inline std::optional<std::string> PublicAddressOf(const HostSettings& settings) {
  const auto found = settings.labels.find(kPublicAddressLabel);
  if (found == settings.labels.end()) return std::nullopt;
  return found->second;
}

}  // namespace keelson::model
