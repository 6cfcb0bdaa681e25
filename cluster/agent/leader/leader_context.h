// What a controller needs that acts only while its agent is the scheduler leader.
#pragma once

#include <functional>
#include <string>

#include "cluster/agent/host.h"

namespace keelson::agent {

// Loop thread only. The references outlive it.
struct LeaderContext {
  const client::Client& client;
  const Host& host;
  std::function<int64_t()> now;
  AgentLog log;

  const model::ClusterView& view() const { return host.cache().view(); }
  client::Future<Done> Sleep(absl::Duration time) const {
    return client::EventLoop(client).Sleep(time);
  }

  // Holds while the store has the key as the view has it.
  client::Compare Unchanged(const std::string& key) const {
    return client::Compare::ModRevision(key).Equals(view().RevisionOf(key));
  }

  // The transaction succeeds only during the leadership `fence`. Any thread.
  client::Future<client::TxnResult> Commit(client::Txn txn, int64_t fence) const {
    txn.If(client::Compare::CreateRevision(cluster_keys::kScheduler).Equals(fence));
    return client.kv().CommitAsync(txn);
  }
};

}  // namespace keelson::agent
