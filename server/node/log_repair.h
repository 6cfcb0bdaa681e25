// Fetches damaged log entries from peers, and serves intact ones to them (storage/wal/REPAIR.md).
// Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/logger.h"
#include "raft/core.h"
#include "server/node/drop_rule.h"
#include "server/node/entry_lookup.h"
#include "server/node/lost_end.h"
#include "server/seams/beside.h"
#include "server/seams/peer_network.h"
#include "storage/wal/set_aside.h"
#include "storage/wal/wal.h"

namespace keelson::server {

// The core reads the log through this class, which thereby finds damage while the member runs.
class LogRepair : public raft::LogReader {
 public:
  struct Environment {
    Runner* runner = nullptr;
    const Logger* logger = nullptr;
    storage::FileSystem* fs = nullptr;
    storage::Wal* wal = nullptr;
    std::string dir;  // of the log
    uint64_t boot_id = 0;
    int election_ticks = 0;
    RepairLimits limits;
    std::function<void(raft::NodeId, PeerMessage)> send;
    std::function<void(const absl::Status&)> on_failed;
  };

  LogRepair(Environment environment, std::optional<storage::SetAside> aside, bool rebuilt);

  // REQUIRES: called once, before the core has had any input.
  void Start(raft::Core* core);
  void Tick();
  void OnConnected(const PeerHello& peer) { connected_[peer.id] = peer.incarnation; }
  // Sees every message. Returns whether the message belongs to log repair.
  bool OnMessage(raft::NodeId from, const PeerMessage& message);
  // The leader of this term counts on entries up to `index` that the log no longer has.
  void OnAcknowledgedEntriesLost(raft::Index index);

  // Whether the member waits for copies of damaged entries.
  bool damaged() const { return aside_ || !unreadable_.empty(); }
  uint64_t damages_found() const { return damages_found_; }
  // The commit index of the log before it was damaged.
  raft::Index promised_commit() const { return aside_ ? aside_->commit : raft::Index(); }

  absl::StatusOr<std::vector<raft::Entry>> Read(raft::Index lo, raft::Index hi,
                                                size_t max_bytes) override;
  absl::StatusOr<raft::Term> TermAt(raft::Index index) override;

 private:
  void TickLostEnd();
  void TickSetAside();
  void TickUnreadable();
  void RestoreIntactEntries();
  std::optional<EntriesRequest> NextRequest();
  void AskPeers();
  void OnResponse(raft::NodeId from, const EntriesResponse& response);
  void FillSetAside(const EntriesResponse& response);
  void Finish(const char* message);

  Environment environment_;
  raft::Core* core_ = nullptr;
  Lifetime lifetime_;
  std::set<raft::NodeId> heard_;  // the shortened log may not know all members
  Incarnations connected_;        // from the last handshake with each peer
  uint64_t damages_found_;
  int idle_ticks_ = 0;  // since the repair last made progress

  // Damage that the start found.
  std::optional<storage::SetAside> aside_;
  std::optional<LostEnd> lost_end_;  // set if the promise is unknown
  raft::Term start_term_;
  raft::EntryId last_seen_;  // the end of the log at the last progress
  Incarnations lacking_;     // peers that do not have the entry after last_seen_
  bool finishing_ = false;

  // Damage that a read found.
  absl::Status read_error_;
  std::set<raft::Index> unreadable_;  // where failed reads began
  std::vector<raft::Entry> fetched_;  // consecutive; replaces the disk for apply
};

}  // namespace keelson::server
