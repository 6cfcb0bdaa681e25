#include "cluster/agent/store/view_cache.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/keys.h"
#include "cluster/model/mirror.h"
#include "cluster/model/move.h"
#include "cluster/model/ownership.h"

namespace keelson::agent {
namespace {

// The records of other hosts that a narrow view needs. They are its first targets, and the
// summaries of the hosts follow.
constexpr const char* kPeerRecords[] = {"*/live", "*/tunnel", "*/foreign"};
constexpr size_t kSummariesTarget = std::size(kPeerRecords);

std::vector<client::WatchTarget> NarrowTargets(const std::string& host) {
  using client::KeyRange;
  std::vector<client::WatchTarget> targets;
  for (const char* const pattern : kPeerRecords)
    targets.push_back({KeyRange::Glob(absl::StrCat(cluster_keys::kHosts, pattern))});
  targets.push_back({KeyRange::Prefix(model::kIndexedHosts)});
  targets.push_back({KeyRange::Prefix(model::HostPrefix(host))});
  // The addresses come from the index, and only a scheduler needs the claims.
  targets.push_back({KeyRange::Between(cluster_keys::kResources, cluster_keys::kAddresses)});
  targets.push_back(
      {KeyRange::Between(KeyRange::Prefix(cluster_keys::kAddresses).end(), model::Claims::kKeys)});
  targets.push_back({KeyRange::Between(KeyRange::Prefix(model::Claims::kKeys).end(),
                                       KeyRange::Prefix(cluster_keys::kResources).end())});
  return targets;
}

// A template may name any service. Moves and mirrors depend on the volumes that other hosts report.
bool NeedsWholeView(const model::ClusterView& view, const std::string& host) {
  const auto has_template = [](const auto* entry) {
    return entry->second.allocation && !entry->second.allocation->spec->templates.empty();
  };
  const auto is_mirrored_here = [&host](const auto& mirror) {
    return mirror.second.hosts().contains(host);
  };
  const auto moves_here = [&host](const auto& entry) {
    const model::Move& move = entry.second;
    return !move.is_finished() && (move.to == host || move.from == host);
  };
  return absl::c_any_of(view.TasksOn(host), has_template) ||
         absl::c_any_of(view.records().Of<model::Mirror>(), is_mirrored_here) ||
         absl::c_any_of(view.records().Of<model::Move>(), moves_here);
}

}  // namespace

ViewCache::ViewCache(const client::Client& client, std::string host, std::function<void()> changed,
                     AgentLog log)
    : client_(client),
      loop_(client),
      host_(std::move(host)),
      changed_(std::move(changed)),
      log_(std::move(log)),
      index_(client, view_, host_, [this] { NotifySoon(); }) {}

std::vector<client::WatchTarget> ViewCache::Targets() const {
  std::vector<std::string> prefixes = {cluster_keys::kHosts, cluster_keys::kSettings,
                                       cluster_keys::kSubnets, cluster_keys::kPlaces,
                                       cluster_keys::kRevoked};
  if (narrow_) prefixes = {cluster_keys::kSettings, cluster_keys::kSubnets, cluster_keys::kRevoked};
  if (access_ == Access::kOwnAllocations) {
    prefixes.push_back(model::AllocationsPrefix(host_));
  } else {
    prefixes.insert(prefixes.end(), {cluster_keys::kAllocations, cluster_keys::kApps});
  }
  std::vector<client::WatchTarget> targets;
  if (narrow_) targets = NarrowTargets(host_);
  for (const std::string& prefix : prefixes) {
    targets.push_back({.range = client::KeyRange::Prefix(prefix)});
  }
  targets.push_back({.range = client::KeyRange::Key(cluster_keys::kScheduler)});
  return targets;
}

void ViewCache::TrackIndex() {
  constexpr absl::Duration kTimeout = absl::Minutes(1);
  if (!narrow_ || IndexHealthOf(view_, epoch_.cluster) != model::IndexHealth::kBehind) {
    index_due_.reset();
  } else if (!index_due_) {
    index_due_ = loop_.Now() + kTimeout;
    scope_.Spawn(NotifyAfter(kTimeout));
  }
}

Background ViewCache::NotifyAfter(absl::Duration delay) {
  KEELSON_AWAIT(loop_.Sleep(delay));
  NotifySoon();
}

// Polls, because the host may stop needing all containers without any change in the store.
Background ViewCache::NotifyWhenNeedEnds() {
  while (needs_all_ && needs_all_()) KEELSON_AWAIT(loop_.Sleep(absl::Seconds(10)));
  awaits_end_of_need_ = false;
  NotifySoon();
}

// A narrow view outlasts an election, because otherwise all hosts would read the whole store at
// once.
bool ViewCache::CanBeNarrow() const {
  if (!needs_all_ || (index_due_ && loop_.Now() >= *index_due_)) return false;
  const model::IndexHealth health = IndexHealthOf(view_, epoch_.cluster);
  const bool is_usable =
      narrow_ ? health != model::IndexHealth::kUnusable : health == model::IndexHealth::kCurrent;
  return is_usable && !needs_all_() && !NeedsWholeView(view_, host_);
}

// The view keeps its records until the next watch shows which of them remain.
void ViewCache::SetNarrow(bool narrow) {
  log_.Info(narrow ? "following only the containers of this host's networks"
                   : "following all containers");
  narrow_ = narrow;
  access_ = Access::kOwnAllocations;
  synced_.clear();
  index_.Stop();
  view_.UseEndpoints();
  unconfirmed_.merge(view_.ForgetRevisions());
}

Background ViewCache::Watch() {
  constexpr absl::Duration kRetryDelay = absl::Seconds(5);
  while (needs_all_ && !needs_all_()) {
    KEELSON_AWAIT_RESULT(index,
                         client_.kv().GetAsync(client::KeyRange::Key(model::IndexState::kKeys)));
    if (index.ok() && !index->kvs.empty()) SetNarrow(true);
    if (index.ok()) break;
    KEELSON_AWAIT(loop_.Sleep(absl::Milliseconds(500)));
  }
  while (true) {
    std::vector<client::WatchTarget> targets = Targets();
    targets_ = targets.size();
    watcher_ = client_.Watch(std::move(targets), {.initial_state = true});
    // A watch with `initial_state` ends only if the cluster refuses it.
    absl::Status refusal;
    const bool was_narrow = narrow_;
    while (refusal.ok()) {
      KEELSON_AWAIT_RESULT(batch, watcher_->NextAsync());
      refusal = batch.status();
      if (batch.ok() && was_narrow == narrow_) Apply(*batch);
    }
    if (narrow_ && absl::IsInvalidArgument(refusal)) {  // The member is too old for patterns.
      needs_all_ = nullptr;
      SetNarrow(false);
    }
    if (was_narrow != narrow_) {
      KEELSON_AWAIT(loop_.Sleep(absl::ZeroDuration()));
    } else if (absl::IsPermissionDenied(refusal) && access_ == Access::kAll) {
      access_ = Access::kOwnAllocations;
      synced_.clear();
      view_ = {};
      ++host_changes_;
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
    if (!is_synced()) synced_.erase(batch.target);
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
    index_.Stop();
    synced_.clear();
    epoch_ = now;
    reached_ = guests_revision_ = 0;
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
  const bool is_of_peers = narrow_ && batch.target <= kSummariesTarget;
  const std::string own = model::HostPrefix(host_);
  for (const client::WatchEvent& event : batch.events) {
    const std::string key =
        narrow_ && batch.target == kSummariesTarget
            ? model::InfoKey(event.kv.key.substr(sizeof model::kIndexedHosts - 1))
            : event.kv.key;
    if (!is_of_peers || !key.starts_with(own)) ApplyEvent(key, event);
  }
  NotifySoon();
}

void ViewCache::NotifySoon() {
  if (is_synced() && !std::exchange(notifying_, true)) scope_.Spawn(Notify());
}

void ViewCache::ApplyEvent(const std::string& key, const client::WatchEvent& event) {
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
  if (key.ends_with("/foreign"))
    guests_revision_ = std::max(guests_revision_, event.kv.mod_revision);
  if (key.ends_with("/info") || key.ends_with("/live") || key.ends_with("/tunnel") ||
      (key.starts_with(cluster_keys::kSettings) && key.find("/_/") == std::string::npos))
    ++host_changes_;
  unconfirmed_.erase(key);
  // A derived key only advances the view's revision.
  const bool keeps = put && !key.starts_with(model::kDerivedKeys);
  const absl::Status read =
      view_.Apply(key, keeps ? &event.kv.value : nullptr, event.kv.mod_revision);
  if (!read.ok() && !logged) log_.Warn("can't read a record of the store; ignoring it", read);
}

Background ViewCache::Notify() {
  KEELSON_AWAIT(loop_.Sleep(absl::ZeroDuration()));
  notifying_ = false;
  if (!is_synced()) co_return;
  host_changes_ += unconfirmed_.size();
  for (const auto& [key, revision] : std::exchange(unconfirmed_, {}))
    view_.Apply(key, nullptr, 0, model::ClusterView::From::kUnordered).IgnoreError();
  TrackIndex();
  if (narrow_ != CanBeNarrow()) {
    SetNarrow(!narrow_);
    watcher_->Cancel();
  } else if (narrow_) {
    index_.Follow(model::GroupsOfHost(view_, host_));
  }
  if (is_complete()) changed_();
  if (needs_all_ && needs_all_() && !std::exchange(awaits_end_of_need_, true))
    scope_.Spawn(NotifyWhenNeedEnds());
}

void ViewCache::ApplyOwn(schedule::Action action, int64_t revision) {
  schedule::ApplyAction(std::move(action), revision, &view_);
}

}  // namespace keelson::agent
