// What a member with the ZooKeeper port needs to know about the keys of other protocols.
#pragma once

#include <string_view>

#include "server/node/write_kind.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server {

// Whether `request` may create a key below /zookeeper/ without being a ZooKeeper request.
bool PutsBelowZooKeeperPrefix(WriteKind kind, std::string_view request);

bool IsZooKeeperPrefixEmpty(const storage::ReadView& view);

// Whether the store has keys outside /zookeeper/ and /keelson/. True if it cannot be read.
bool HasKeysOfEtcdClients(const storage::ReadView& view);

}  // namespace keelson::server
