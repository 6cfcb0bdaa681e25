// Replaces a damaged store by the state of a healthy peer, or rebuilds it from a complete log.
//
//   healthy --Begin--> searching --OnMessage--> fetching --OnReceived--> verifying --TrySwitch-->
//      ^        |          ^------------- timeout, or rejected ------------'         switching
//      |        '--> stays out (too many repairs)                                        |
//      '------------- clearing (the alarm) <--------- replaying (the log) <--Switched----'
//
// The record is written in this order: damaged, (CURRENT), replaced, (alarm cleared), healthy. A
// crash between two steps repeats at most one repair. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/logger.h"
#include "raft/core.h"
#include "server/node/node_options.h"
#include "server/node/repair_record.h"
#include "server/node/state_audit.h"
#include "server/node/store_switch.h"

namespace keelson::server {

class StoreRepair {
 public:
  enum class Phase {
    kHealthy,
    kSearching,
    kFetching,
    kVerifying,
    kSwitching,
    kReplaying,
    kClearing,
    kStaysOut
  };

  struct Environment {
    Loop* loop = nullptr;
    Runner* runner = nullptr;
    const Logger* logger = nullptr;
    storage::FileSystem* fs = nullptr;
    Random random;
    std::string root;  // of all generations
    storage::MvccOptions store_options;
    const raft::Core* core = nullptr;
    StoreSwitch* store_switch = nullptr;
    std::function<uint64_t()> generation;  // of the store in use
    std::function<bool(raft::NodeId, PeerMessage)> send;
    std::function<void()> on_switching;  // nothing may be applied from now on
    std::function<void()> on_switched;   // the log must be replayed, then call Replayed
    std::function<void(std::function<void(bool cleared)>)> clear_alarm;
    std::function<void(const absl::Status&)> on_failed;
  };

  // `options` outlive it.
  StoreRepair(const NodeOptions& options, Environment environment, RepairRecord record);

  // The member has found damage in its store. Does nothing if that is known.
  void Begin(const std::string& cause);
  // Whether the cluster has an alarm CORRUPT for this member. The alarm begins a repair. If an
  // operator disarms it while no transfer runs, that repair ends.
  void OnAlarm(bool raised);
  void Tick(Instant now, bool disk_full);
  void OnConnected(raft::NodeId peer) { peers_.insert(peer); }
  void OnMessage(raft::NodeId from, const RepairMessage& message);
  void OnAnswer(raft::NodeId from, const StateAnswer& answer);
  // Returns false for a chunk of a repair that is not needed, or that would interrupt the leader.
  bool TakesChunk(const SnapshotChunk& chunk);
  // The leader's snapshot has replaced the store. It counts as the repair if it passes the audit.
  void OnSnapshotInstalled(storage::ReadViewPtr view);
  // Takes over a sealed generation, or returns false.
  bool OnReceived(uint64_t generation);
  void Replayed();

  Phase phase() const { return phase_; }
  const RepairRecord& record() const { return record_; }
  bool damaged() const { return record_.state == RepairRecord::State::kDamaged; }
  // The cluster does not know of such damage unless the member reports it.
  bool found_damage() const { return damaged() && !by_alarm_; }
  // The log must not be dropped: a received state may need all of it.
  bool holds_log() const { return phase_ >= Phase::kFetching && phase_ <= Phase::kSwitching; }

 private:
  void LeaveService(const std::string& cause);
  void NoteMembers();
  void Announce(Instant now);
  void AskNext(Instant now);
  void Open(const std::function<absl::StatusOr<uint64_t>()>& generation, bool audit);
  void Audit(storage::ReadViewPtr view);
  void TickAudit(Instant now);
  void TrySwitch(Instant now);
  void CountRepair(Phase next);
  void BackOff();
  void DropCandidate();
  void Reject(const std::string& why);
  void ClearAlarm();
  void Save();
  void Enter(Phase phase, Duration timeout = {});
  Phase FirstPhase() const;
  bool AwaitsState() const { return phase_ == Phase::kSearching || phase_ == Phase::kFetching; }

  const NodeOptions& options_;
  const Environment env_;
  RepairRecord record_;
  Phase phase_ = Phase::kHealthy;
  Instant since_;  // the damage was found, or the member returned
  Instant deadline_;
  Instant offered_at_{INT64_MIN / 2};  // a peer last offered its state
  Instant leader_sends_until_;
  Instant announce_at_;
  Instant complain_at_;
  raft::NodeSet peers_;  // that have connected; the configuration may be lost with the store
  raft::NodeId asked_;
  std::pair<uint32_t, uint64_t> furthest_chunk_;  // file and offset, from `asked_`
  bool resumes_ = false;  // The last attempt got further, so the next one asks the same peer.
  uint64_t attempt_ = 0;
  int failed_attempts_ = 0;
  std::optional<storage::OpenedStore> candidate_;
  std::unique_ptr<StateAudit> audit_;
  bool clearing_ = false;  // the entry is on its way
  bool by_alarm_ = false;  // the log holds the alarm, so the record on disk does not say "damaged"
  bool has_evidence_ = true;
  Lifetime lifetime_;
};

}  // namespace keelson::server
