// Runs the controllers that act only while their agent is the scheduler leader.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "cluster/agent/leader/fence.h"
#include "cluster/agent/store/view_cache.h"

namespace keelson::agent {

// Loop thread only. The references outlive it.
struct LeaderContext {
  const client::Client& client;
  const ViewCache& cache;
  // Returns a fence while this agent leads and its view is complete.
  std::function<std::optional<int64_t>()> current_fence;
  std::function<int64_t()> now;
  AgentLog log;

  const model::ClusterView& view() const { return cache.view(); }
  client::Future<Done> Sleep(absl::Duration time) const {
    return client::EventLoop(client).Sleep(time);
  }

  // Holds while the store has the key as the view has it.
  client::Compare Unchanged(const std::string& key) const {
    return client::Compare::ModRevision(key).Equals(view().RevisionOf(key));
  }
};

// One term of office. A copy may outlive the term, but its transactions then fail.
struct Leadership : LeaderContext {
  Leadership(const LeaderContext& context, int64_t own_fence)
      : LeaderContext(context), fence(own_fence) {}

  bool holds() const { return current_fence() == fence; }

  // Any thread.
  client::Future<client::TxnResult> Commit(client::Txn txn) const {
    return client.kv().CommitAsync(Fenced(std::move(txn), fence));
  }

  int64_t fence;
};

// The argument outlives the round, but not a future or another coroutine that the round starts.
using DutyRound = std::function<Background(const Leadership& leader)>;

// Starts `round` once in each `interval` while this agent leads, unless the previous round still
// runs. If it finds that the leadership has ended, it calls `deposed` and destroys that round.
Background RunDuty(LeaderContext context, absl::Duration interval, DutyRound round,
                   std::function<void()> deposed = {});

}  // namespace keelson::agent
