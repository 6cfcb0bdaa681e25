// The two transactions of a primary. They need no agent, so DRBD's fence handler uses them, too.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/keelson/client.h"
#include "client/keelson/event_loop.h"
#include "cluster/model/mirror.h"

namespace keelson::mirror {

// A host's claim to be the primary of a mirror.
struct Claim {
  std::string mirror = {};
  std::string host = {};
  // From the host's disk: SavedMirror::started_term, and the saved record.
  int64_t term = 0;
  model::Mirror saved = {};
};

// The records of a mirror at one revision.
struct Snapshot {
  model::Mirror record = {};
  std::string record_text = {};
  std::optional<model::CopyState> state = {};
  int64_t state_revision = 0;
};

// The form of a cluster id in the records.
std::string StoreName(uint64_t cluster_id);

// FailedPrecondition unless the store confirms the claim.
client::Future<Snapshot> ReadSnapshot(client::Kv kv, Claim claim);

// Marks the copy as stale. The primary may acknowledge writes alone only after this has succeeded.
// It always writes, so that a MarkCurrent that is still on its way fails. Errors as above.
client::Future<client::Done> Fence(client::Kv kv, Claim claim, model::Millis now);

// Fails if a record has changed since `before`.
// REQUIRES: the caller has seen the device replicate after it has read `before`.
client::Future<client::Done> MarkCurrent(client::Kv kv, Claim claim, Snapshot before,
                                         model::Millis now);

}  // namespace keelson::mirror
