// Finds the entries that a peer with a damaged log requests.
#pragma once

#include <cstddef>
#include <optional>

#include "server/seams/peer_network.h"
#include "storage/wal/set_aside.h"
#include "storage/wal/wal.h"

namespace keelson::server {

// The most entries in one response.
inline constexpr size_t kMaxRepairEntries = 1024;

struct RepairLimits {
  size_t request_entries = kMaxRepairEntries;  // Peers search no further than the default.
  size_t response_bytes = 1 << 20;
};

// Searches the log and, if this member is under repair itself, the entries that it has set aside.
EntriesResponse LookUpEntries(const EntriesRequest& request, storage::Wal& wal,
                              std::optional<storage::SetAside>& aside, size_t max_bytes);

}  // namespace keelson::server
