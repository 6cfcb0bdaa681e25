// What a member itself has the log say: who it is, what all members read, alarms, and automatic
// compactions.
//
// Of each subject one entry at most is on its way. What is lost is said again at a later tick, as
// long as the cluster does not know it. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "base/logger.h"
#include "raft/core.h"
#include "server/apply/applier.h"
#include "server/node/auto_compactor.h"
#include "server/node/machine.h"
#include "server/node/node_options.h"
#include "server/node/write_kind.h"
#include "server/seams/seams.h"

namespace keelson::server {

class OwnEntries {
 public:
  using Done = std::function<void(const ApplyResult&)>;

  struct Environment {
    Loop* loop = nullptr;
    const Logger* logger = nullptr;
    const raft::Core* core = nullptr;
    std::function<Machine&()> machine;  // the one in use
    std::function<void(WriteKind kind, const std::string& request, Done done)> write;
  };

  // `options` outlive it.
  OwnEntries(const NodeOptions& options, Environment environment);

  // Every tick. `caught_up`: this member knows what it had known before its start.
  void Tick(Instant now, bool caught_up);

  // This member's name and client URLs, where the cluster does not know them yet.
  void Publish();

  // Raises the cluster's version if all members read a newer one. REQUIRES: this member leads.
  void RaiseVersion();

  // The quota is used up: all members refuse what grows the store.
  void RaiseQuotaAlarm();
  // Whether this member's disk is full is its own to say.
  void TellIfDiskIsFull(bool full);
  // The data of `member` is known to be wrong; none: nobody can tell whose.
  void RaiseCorrupt(raft::NodeId member);

 private:
  enum class Subject { kSelf, kVersion, kAlarms, kOwnDisk, kCorrupt };

  // Does nothing where an entry about it is on its way.
  void Say(Subject subject, WriteKind kind, const std::string& request, Done done = {});
  void SayAlarm(Subject subject, bool active, uint64_t member, AlarmKind kind);
  void TellVersion();
  void ClearAlarmsThatPassed();
  void CompactIfDue(Instant now);
  const ClusterFacts& facts() const { return env_.machine().facts(); }
  uint64_t self() const { return env_.core->id().value(); }

  const NodeOptions& options_;
  const Environment env_;
  std::set<Subject> on_their_way_;
  bool published_ = false;     // the cluster knows this member as it is
  uint32_t told_version_ = 0;  // of the cluster, in the log of this process
  AutoCompactor compactor_;
};

}  // namespace keelson::server
