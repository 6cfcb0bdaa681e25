// What the members' metrics show of ZooKeeper's port and of the v2 API.
#pragma once

#include <vector>

#include "kvctl/members/doctor.h"

namespace keelson::kvctl {

struct OptionalProtocol {
  const char* name;
  const char* metric;
  const char* flag;
};

inline constexpr OptionalProtocol kOptionalProtocols[] = {
    {"ZooKeeper's protocol", "keelson_zookeeper_enabled", "--listen-zookeeper-urls"},
    {"the v2 API", "keelson_v2_enabled", "--enable-v2"},
};

// Finds members that lack a protocol which others serve, and keys that block ZooKeeper's tree.
std::vector<Finding> DiagnoseProtocols(const std::vector<MemberFacts>& members);

}  // namespace keelson::kvctl
