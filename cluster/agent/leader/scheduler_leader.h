// Runs the scheduler on one agent at a time: the agent that holds the election key.
//
//   candidate --the key is absent: Campaign--> leader: Schedule after each change of the view
//       ^                                        |
//       '--StepDown: the lease is lost, or a write is fenced
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/keelson/client.h"
#include "cluster/agent/agent_log.h"
#include "cluster/agent/background.h"
#include "cluster/agent/leader/failover_limiter.h"
#include "cluster/agent/leader/fenced_writer.h"
#include "cluster/agent/store/view_cache.h"
#include "cluster/schedule/planner.h"

namespace keelson::agent {

// Loop thread only.
class SchedulerLeader {
 public:
  static constexpr size_t kMaxBatch = 500;

  struct Options {
    std::string host = {};
    size_t max_batch = kMaxBatch;  // roughly how many actions are decided before any is written
    std::function<int64_t()> now = {};  // milliseconds since 1970
    AgentLog log = {};
  };

  // `client` and `cache` outlive it.
  SchedulerLeader(const client::Client& client, ViewCache& cache, Options options);

  // An agent campaigns and schedules only while it is eligible: while its host has a lease.
  void SetEligible(bool eligible);

  // Call it whenever the view has changed.
  void Reconcile();

  // Call it after a restore of the store. Decides nothing for the given time.
  void Pause(absl::Duration time);

  bool is_leader() const { return fence_.has_value(); }
  // The create revision of the election key, if this agent may decide now. For other controllers.
  std::optional<int64_t> Fence() const;

 private:
  using Instant = client::EventLoop::Instant;

  void ReconcileWithin(absl::Duration delay);
  Background WakeAfter(absl::Duration delay);
  Background Campaign();
  void BecomeLeader(const client::LeaseGrantResult& lease, int64_t fence);
  void StepDown();
  void LimitFailover();
  void Schedule();
  std::vector<schedule::Action> Accept(schedule::Decision decision);
  void Throttle(absl::Duration took);
  // Decides about further applications while the first actions are being written.
  FencedWriter::More FurtherActions();
  Background Write(std::vector<schedule::Action> actions, int64_t fence);

  const client::Client& client_;
  const client::EventLoop loop_;
  ViewCache& cache_;
  const Options options_;
  bool eligible_ = false;
  std::optional<int64_t> fence_;                 // the create revision of the key, while it leads
  std::shared_ptr<client::LeaseKeeper> keeper_;  // of the key's lease
  uint64_t raft_term_ = 0;                       // of the store, at the last renewal
  int64_t ttl_seconds_ = 4;
  int64_t round_ = 0;  // of schedule::ReconcileMoves
  FailoverLimiter limiter_;
  std::set<std::string> delayed_;  // the hosts that the view marks as awaited
  schedule::Planner planner_;
  size_t batch_size_;  // shrinks while decisions are slow
  FencedWriter writer_;
  bool endpoints_checked_ = false;  // since this leadership began
  bool busy_ = false;               // a campaign or a write is in progress
  Instant paused_until_;
  std::optional<Instant> wakes_at_;
  std::set<std::string> without_lease_;  // The hosts, as of `host_changes_`.
  uint64_t host_changes_ = 0;
  Scope scope_;
};

}  // namespace keelson::agent
