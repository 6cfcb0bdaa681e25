// Keeps a ClusterView in step with the store, by one watch.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/keelson/client.h"
#include "cluster/agent/agent_log.h"
#include "cluster/agent/background.h"
#include "cluster/model/cluster_view.h"
#include "cluster/model/store_epoch.h"
#include "cluster/schedule/action.h"

namespace keelson::agent {

// Loop thread only.
class ViewCache {
 public:
  // `changed` runs once for all changes of a turn, and only while the view is complete. `host` is
  // the host whose allocations the client may read in any case. `client` outlives it.
  ViewCache(const client::Client& client, std::string host, std::function<void()> changed,
            AgentLog log = {});

  void Start() { scope_.Spawn(Watch()); }

  // While the view is not complete it may be partial, or mix the states of two store epochs.
  const model::ClusterView& view() const { return view_; }
  bool is_complete() const { return targets_ > 0 && synced_.size() == targets_; }

  // Whether the view is known to contain every change up to `revision`. If not, requests a progress
  // notification, so that a later call can succeed.
  bool HasReached(int64_t revision);

  const model::StoreEpoch& epoch() const { return epoch_; }

  // The keys of the identities that the cluster has revoked.
  const std::set<std::string>& revoked() const { return revoked_; }

  // Applies an action that this process has written, before the watch delivers it.
  void ApplyOwn(schedule::Action action, int64_t revision);
  void SetAwaited(const std::string& host, bool awaited) { view_.SetAwaited(host, awaited); }

 private:
  // With authentication on, a host that is not a manager may read only its own allocations.
  enum class Access { kAll, kOwnAllocations };

  Background Watch();
  std::vector<client::WatchTarget> Targets() const;
  void Apply(const client::WatchBatch& batch);
  void ApplyEvent(const client::WatchEvent& event);
  void TrackProgress(const client::WatchBatch& batch);
  Background Notify();

  const client::Client& client_;
  const client::EventLoop loop_;
  const std::string host_;
  const std::function<void()> changed_;
  const AgentLog log_;
  std::unique_ptr<client::Watcher> watcher_;
  model::ClusterView view_;
  std::set<std::string> revoked_;
  Access access_ = Access::kAll;
  size_t targets_ = 0;
  std::set<size_t> synced_;  // the targets whose initial state has been read
  int64_t reached_ = 0;      // the view has every change up to this revision
  bool notifying_ = false;
  model::StoreEpoch epoch_;
  Scope scope_;
};

}  // namespace keelson::agent
