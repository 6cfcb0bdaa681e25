// The side of --auto-join that runs in a started member. The leader adds listed members that wait
// with an empty directory, and removes their predecessors and absent optional members. Each step
// follows from the configuration, so the next leader continues after a crash. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "server/kvd/auto_join_rules.h"
#include "server/kvd/member_probes.h"
#include "server/node/node.h"

namespace keelson::server {

class MemberReconciler {
 public:
  struct Options {
    std::vector<ListedMember> listed;
    Duration absence_timeout;
    PeerTransportOptions transport;
  };

  // The references outlive it. REQUIRES: the node or the loop is stopped before its destruction.
  MemberReconciler(AsioLoop& loop, Node& node, PeerNetwork& network, const Logger& logger,
                   Options options);
  ~MemberReconciler();
  MemberReconciler(const MemberReconciler&) = delete;
  MemberReconciler& operator=(const MemberReconciler&) = delete;

  // Posts `stop` once the quorum does not need this member to remove absent optional members, or
  // that removal is overdue. A restart right after scaling down would otherwise cause an outage.
  void WhenSafeToStop(std::function<void()> stop);

 private:
  void Tick();
  void Reconcile(const ListedMember& member);
  void OnAbsent(const ListedMember& member, raft::NodeId id);
  void Change(const ListedMember& member, MemberChange change, const char* action);
  void DialClusterOf(const ListedMember& member);
  raft::NodeId IdAt(const ListedMember& member) const;  // none if the cluster has no such member
  raft::NodeSet OptionalVoters() const;
  bool FirstMembersAreActive() const;
  bool IsNeededForRemoval() const;

  Loop& loop_;
  Node& node_;
  PeerNetwork& network_;
  const Logger& logger_;
  const Options options_;
  MemberProbes probes_;
  Loop::TimerId timer_ = 0;
  bool changing_ = false;
  std::map<raft::NodeId, Instant> absent_since_;      // during this leadership
  std::map<std::string, absl::Status> last_results_;  // by name, to log each refusal once
  std::function<void()> stop_;
  Instant stop_requested_;
};

}  // namespace keelson::server
