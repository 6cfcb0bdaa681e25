// Keeps a ClusterView in step with the store, by one watch.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/keelson/client.h"
#include "cluster/agent/agent_log.h"
#include "cluster/agent/background.h"
#include "cluster/agent/store/index_watch.h"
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

  // Lets the view have only the tasks of this host's networks and summaries of the other hosts, if
  // the cluster has an endpoint index and the host needs no more. `needs_all` reports needs that
  // the view does not show. Call it before Start.
  void AllowNarrowView(std::function<bool()> needs_all) { needs_all_ = std::move(needs_all); }
  bool is_narrow() const { return narrow_; }

  void Start() { scope_.Spawn(Watch()); }

  // While the view is not complete it may be partial, or mix the states of two store epochs.
  const model::ClusterView& view() const { return view_; }
  bool is_complete() const {
    return is_synced() && unconfirmed_.empty() && (!narrow_ || index_.is_complete());
  }
  // The revision that the tasks and the guests of other hosts have reached.
  int64_t tasks_revision() const {
    return narrow_ ? std::max(index_.revision(), guests_revision_) : view_.revision();
  }

  // Grows with each change of a host's description, settings, lease or tunnel.
  uint64_t host_changes() const { return host_changes_; }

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
  bool is_synced() const { return targets_ > 0 && synced_.size() == targets_; }
  void TrackIndex();
  Background NotifyWhenNeedEnds();
  Background NotifyAfter(absl::Duration delay);
  bool CanBeNarrow() const;
  void SetNarrow(bool narrow);
  std::vector<client::WatchTarget> Targets() const;
  void Apply(const client::WatchBatch& batch);
  void ApplyEvent(const std::string& key, const client::WatchEvent& event);
  void TrackProgress(const client::WatchBatch& batch);
  void NotifySoon();
  Background Notify();

  const client::Client& client_;
  const client::EventLoop loop_;
  const std::string host_;
  const std::function<void()> changed_;
  const AgentLog log_;
  std::unique_ptr<client::Watcher> watcher_;
  model::ClusterView view_;
  IndexWatch index_;
  std::function<bool()> needs_all_;                      // Null if the view is never narrow.
  std::optional<client::EventLoop::Instant> index_due_;  // Set while the index is behind.
  uint64_t host_changes_ = 0;
  bool narrow_ = false;
  bool awaits_end_of_need_ = false;
  int64_t guests_revision_ = 0;
  std::map<std::string, int64_t> unconfirmed_;  // keys that only an earlier watch has delivered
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
