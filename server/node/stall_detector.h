// Detects a member that has a leader, or is one, and still cannot follow the cluster (README.md,
// "When a member is stalled"). It counts ticks, so time in which the process did not run is not
// held against the member. Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "raft/state_view.h"

namespace keelson::server {

class StallDetector {
 public:
  struct Sample {
    const raft::StateView& core;
    raft::Index leader_commit;             // see Freshness
    std::optional<uint64_t> quorum_heard;  // see Freshness
    bool store_blocked = false;            // Apply waits for a flush.
    bool lacks_room = false;               // for the log, or for a snapshot
    raft::Index overdue_entry{};           // see BusyMembers
    bool quorum_is_busy = false;           // see BusyMembers
    int64_t unanswered_probe_ticks = 0;    // see ForwardProbe
  };

  explicit StallDetector(int64_t timeout_ticks) : timeout_(timeout_ticks) {}

  void Tick(const Sample& sample);

  // Returns the cause and the advice, as a string literal, while the member is stalled.
  std::optional<std::string_view> cause() const;
  // This leader's entries are lost on their way, and the other voters can elect one of their own.
  bool should_resign() const { return should_resign_; }

 private:
  // Slowness that may be due to load gets so many timeouts.
  static constexpr int64_t kSlowFactor = 6;
  // Followers that report work on a large entry get so many. They also report it if they hang.
  static constexpr int64_t kBusyFactor = 60;

  void TickLog(const Sample& sample);
  void TickCommit(const Sample& sample);

  const int64_t timeout_;

  std::optional<uint64_t> quorum_heard_;
  int64_t unconfirmed_ticks_ = 0;
  int64_t store_blocked_ticks_ = 0;
  raft::Index overdue_entry_;
  int64_t overdue_ticks_ = 0;
  int64_t unanswered_probe_ticks_ = 0;

  struct {
    raft::Index reached;  // committed and durable here
    raft::Index target;   // the leader's commit index, `behind_ticks` ago
    int64_t idle_ticks = 0;
    int64_t behind_ticks = 0;
    bool stalled = false;
    bool waits_for_disk = false;
    bool lacks_room = false;
  } log_;

  struct {
    uint64_t progress = 0;
    int64_t idle_ticks = 0;
    int64_t busy_ticks = 0;
    raft::NodeSet lossy;  // peers that have lost appends in that time
    bool stalled = false;
  } commit_;
  bool should_resign_ = false;
};

}  // namespace keelson::server
