// The flags of the ZooKeeper port.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/kvd/client_port.h"
#include "server/kvd/flag_sources.h"
#include "server/kvd/flags.h"
#include "server/kvd/problems.h"
#include "server/zookeeper/options.h"

namespace keelson::server {

// Also switches automatic compaction on, if the port is on and no retention is given.
void CheckZooKeeper(KvdFlags* flags, const GivenFlags& given, Problems* problems);

absl::StatusOr<std::vector<ClientAddress>> ZooKeeperAddressesOf(const KvdFlags& flags);

// Reads the JAAS file. The hooks are left null. REQUIRES: CheckZooKeeper has passed.
absl::StatusOr<zookeeper::Options> ZooKeeperOptionsOf(const KvdFlags& flags);

}  // namespace keelson::server
