// What the hosts of a cluster may do with the keys that their agents live by, once authentication
// is on. proto/keelson/cluster_keys.h has the table.
//
// An agent writes what is its own. Who places containers may write what that takes, as long as the
// store says that it is the one.
#pragma once

#include <string>
#include <string_view>

#include "proto/keelson/cluster_keys.h"
#include "server/access/key_set.h"

namespace keelson::server {

inline constexpr std::string_view kSchedulerKey = cluster_keys::kScheduler;

struct HostKeys {
  KeySet reads;
  KeySet writes;
};

// Of the host `name`, whose certificate is for `role`. `places`: it is the one that places
// containers now. Here and below, `version` is the cluster's.
HostKeys KeysOfHost(const std::string& name, const std::string& role, bool places,
                    uint32_t version);

// Keys that belong to the host that they name: one that is free may be taken, under one's own name,
// and given back. What comes first is who may: managers alone for the scheduler's.
bool IsClaimOfHosts(std::string_view key, std::string_view role, uint32_t version);

// All such keys.
KeySet ClaimsOfHosts(uint32_t version);

// Whether `key` is one at which `host` reports the output of a container to its application.
bool IsOutputOfHost(std::string_view key, const std::string& host, uint32_t version);

// Parts of a file that travels with applications. Its name is the hash of its content: who knows it
// may read it.
bool IsOneFile(const storage::KeyRange& range);

}  // namespace keelson::server
