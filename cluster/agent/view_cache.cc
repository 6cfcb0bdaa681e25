#include "cluster/agent/view_cache.h"

#include <algorithm>
#include <utility>

#include "cluster/model/keys.h"

namespace keelson::agent {

ViewCache::ViewCache(const client::Client& client, std::string host, std::function<void()> changed,
                     AgentLog log)
    : client_(client),
      loop_(client),
      host_(std::move(host)),
      changed_(std::move(changed)),
      log_(std::move(log)) {}

std::vector<client::WatchTarget> ViewCache::Targets() const {
  std::vector<std::string> prefixes = {cluster_keys::kHosts, cluster_keys::kSettings,
                                       cluster_keys::kSubnets, cluster_keys::kPlaces,
                                       cluster_keys::kRevoked};
  if (access_ == Access::kOwnAllocations) {
    prefixes.push_back(model::AllocationsPrefix(host_));
  } else {
    prefixes.insert(prefixes.end(), {cluster_keys::kAllocations, cluster_keys::kApps});
  }
  std::vector<client::WatchTarget> targets;
  targets.reserve(prefixes.size() + 1);
  for (const std::string& prefix : prefixes) {
    targets.push_back({.range = client::KeyRange::Prefix(prefix)});
  }
  targets.push_back({.range = client::KeyRange::Key(cluster_keys::kScheduler)});
  return targets;
}

Background ViewCache::Watch() {
  constexpr absl::Duration kRetryDelay = absl::Seconds(5);
  while (true) {
    std::vector<client::WatchTarget> targets = Targets();
    targets_ = targets.size();
    watcher_ = client_.Watch(std::move(targets), {.initial_state = true});
    // A watch with `initial_state` ends only if the cluster refuses it.
    absl::Status refusal;
    while (refusal.ok()) {
      KEELSON_AWAIT_RESULT(batch, watcher_->NextAsync());
      refusal = batch.status();
      if (batch.ok()) Apply(*batch);
    }
    if (absl::IsPermissionDenied(refusal) && access_ == Access::kAll) {
      access_ = Access::kOwnAllocations;
      synced_.clear();
      view_ = {};
      view_.UseEndpoints();
      // The watcher must not be replaced inside its own callback.
      KEELSON_AWAIT(loop_.Sleep(absl::ZeroDuration()));
    } else {
      KEELSON_AWAIT(loop_.Sleep(kRetryDelay));
      synced_.clear();
    }
  }
}

void ViewCache::TrackProgress(const client::WatchBatch& batch) {
  using Kind = client::WatchBatch::Kind;
  if (batch.kind == Kind::kResyncBegin) {
    if (!is_complete()) synced_.erase(batch.target);
    return;
  }
  if (batch.kind == Kind::kProgress && batch.target == client::WatchBatch::kAllTargets) {
    reached_ = std::max(reached_, batch.header.revision);
  }
  const model::StoreEpoch now{batch.header.cluster_id, batch.header.revision};
  const bool is_state = batch.kind == Kind::kResyncState || batch.kind == Kind::kResyncEnd;
  // A quorum confirms the initial state. Changes may come from a member that lags, so their lower
  // revisions do not prove a restore.
  if (is_state && model::WasRestoredOrReset(epoch_, now)) {
    // Only once for all targets: the scheduler's transactions compare these revisions.
    view_.ForgetRevisions();
    synced_.clear();
    epoch_ = now;
    reached_ = 0;
  }
  epoch_ = {now.cluster, std::max(epoch_.revision, now.revision)};
  if (batch.kind == Kind::kResyncEnd) synced_.insert(batch.target);
}

bool ViewCache::HasReached(int64_t revision) {
  KEELSON_CHECK(watcher_ != nullptr, "the cache has been started");
  if (reached_ < revision) watcher_->RequestProgress();
  return reached_ >= revision;
}

void ViewCache::Apply(const client::WatchBatch& batch) {
  TrackProgress(batch);
  for (const client::WatchEvent& event : batch.events) ApplyEvent(event);
  if (is_complete() && !std::exchange(notifying_, true)) scope_.Spawn(Notify());
}

void ViewCache::ApplyEvent(const client::WatchEvent& event) {
  const std::string& key = event.kv.key;
  const bool put = event.type == client::WatchEvent::Type::kPut;
  if (key.starts_with(cluster_keys::kRevoked)) {
    const auto parsed = model::ParseKey(key);
    if (parsed && put) revoked_.insert(parsed->name);
    if (parsed && !put) revoked_.erase(parsed->name);
    return;
  }
  // An endpoint stands in for an allocation that this host may not read. That of its own task may
  // arrive before the allocation, and would yield a container without its command and its volumes.
  if (access_ == Access::kOwnAllocations && key.starts_with(cluster_keys::kPlaces + host_ + "/"))
    return;
  const bool logged = view_.unreadable().contains(key);
  const absl::Status read =
      view_.Apply(key, put ? &event.kv.value : nullptr, event.kv.mod_revision);
  if (!read.ok() && !logged) log_.Warn("can't read a record of the store; ignoring it", read);
}

Background ViewCache::Notify() {
  KEELSON_AWAIT(loop_.Sleep(absl::ZeroDuration()));
  notifying_ = false;
  if (is_complete()) changed_();
}

void ViewCache::ApplyOwn(schedule::Action action, int64_t revision) {
  schedule::ApplyAction(std::move(action), revision, &view_);
}

}  // namespace keelson::agent
