#include "cluster/agent/volumes/volume_ledger.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cluster/model/codec.h"
#include "cluster/model/slot_hostname.h"

namespace keelson::agent {
namespace {

// The record of a removed volume keeps the name for its application, for as long as the trash keeps
// data by default. Only the newest ones do, because they are part of the host's report.
std::set<std::string> ReservedVolumeNames(const LedgerState& state, int64_t now) {
  constexpr int64_t kReservedFor = int64_t{72} * 60 * 60 * 1000;
  constexpr size_t kMostReserved = 100;
  std::set<std::pair<int64_t, std::string>> newest;
  for (const auto& [name, volume] : state.volume_records) {
    if (volume.kind != model::DataKind::kNamedVolume || !volume.removed) continue;
    if (now < *volume.removed + kReservedFor) newest.emplace(*volume.removed, name);
    if (newest.size() > kMostReserved) newest.erase(newest.begin());
  }
  std::set<std::string> names;
  for (const auto& [removed, name] : newest) names.insert(name);
  return names;
}

}  // namespace

using model::Volume;

void Describe(model::Fields<LedgerState>& field) {
  field("host", &LedgerState::host, model::kRequired);
  field("volumes", &LedgerState::volumes);
  field("other_volumes", &LedgerState::other_volumes);
  field("volume_records", &LedgerState::volume_records, model::kAlways);
  field("mount_points", &LedgerState::mount_points);
  field("restore", &LedgerState::restore);
}

VolumeLedger::VolumeLedger(const Parts& parts, Options options)
    : parts_(parts),
      options_(std::move(options)),
      state_{.host = options_.host},
      file_(parts.loop, parts.workers, parts.disk,
            {.path = options_.path,
             .even_if_full = true,
             .encode = [this] { return Encode(); },
             .failed =
                 [this](const absl::Status& error) {
                   options_.log.Warn("can't save the list of volumes", error);
                 }}) {
  Load();
  parts_.report.AmendInfo([this](model::HostInfo& info) { CopyTo(info); });
}

void VolumeLedger::Load() {
  const auto text = file_.Read();
  if (absl::IsNotFound(text.status())) return;
  auto loaded = text.ok() ? model::DecodeText<LedgerState>(*text) : text.status();
  if (!loaded.ok()) {
    return options_.log.Warn("can't read the list of volumes; using the store's records",
                             loaded.status(), JsonObject().Text("file", options_.path));
  }
  state_ = *std::move(loaded);
  // The machine may have left one cluster, and joined another under a new name.
  if (state_.host != host()) state_ = {.host = host()};
}

// An agent that restarts before it has saved the store's new epoch notices the same restore again.
// It must not await reports that are newer than those after the restore, since none will come.
std::string VolumeLedger::Encode() const {
  if (!peers_before_restore_) return model::EncodeText(state_);
  LedgerState saved = state_;
  saved.restore.RevertReports(*peers_before_restore_);
  return model::EncodeText(saved);
}

void VolumeLedger::CopyTo(model::HostInfo& info) const {
  info.volumes = state_.volumes;
  info.other_volumes = state_.other_volumes;
  info.volume_records = state_.volume_records;
  info.unregistered_hosts = state_.restore.Unregistered();
}

void VolumeLedger::Commit(const LedgerState& before) {
  if (state_ == before) return;
  ++changes_;
  file_.MarkChanged();
  parts_.report.AmendInfo([this](model::HostInfo& info) { CopyTo(info); });
}

std::optional<Volume> VolumeLedger::Known(const std::string& name) const {
  std::optional<Volume> known;
  const auto own = state_.volume_records.find(name);
  if (own != state_.volume_records.end() && !own->second.owner.is_global() && !own->second.proposed)
    known = own->second;
  const auto& records = parts_.view.resources().volumes();
  const auto record = records.find(name);
  if (record != records.end() && (!known || record->second.IsNewerThan(*known)))
    known = record->second;
  // The scheduler may have added host names when it switched a move.
  if (record != records.end() && record->second.generation == known->generation)
    known->hostnames.insert(record->second.hostnames.begin(), record->second.hostnames.end());
  return known;
}

std::optional<int64_t> VolumeLedger::PendingOf(const model::Allocation& allocation,
                                               const std::string& name) const {
  const auto found = allocation.new_volumes.find(name);
  const int64_t known = Known(name).value_or(Volume()).generation;
  if (found == allocation.new_volumes.end() || !found->second.IsPendingAfter(known))
    return std::nullopt;
  return found->second.generation;
}

std::map<std::string, std::string> VolumeLedger::HostPaths() const {
  std::map<std::string, std::string> paths;
  const auto add = [&paths](const std::string& name, const Volume& volume) {
    if (volume.kind == model::DataKind::kHostPath) paths[name] = volume.path;
  };
  for (const auto& [name, volume] : parts_.view.resources().volumes()) {
    if (volume.host == host() && !volume.removed) add(name, volume);
  }
  for (const auto& [name, volume] : state_.volume_records) {
    add(name, volume);
    if (volume.host == host() && volume.removed) paths.erase(name);
  }
  return paths;
}

std::string VolumeLedger::WithGeneration(const std::string& name) const {
  return absl::StrCat(name, "@", Known(name).value_or(Volume()).generation);
}

bool VolumeLedger::IsOnItsDisk(const std::string& name, const std::string& mount_point) {
  std::string& known = state_.mount_points.try_emplace(WithGeneration(name), "/").first->second;
  if (!model::IsAtOrBelow(mount_point, known)) return false;
  if (std::exchange(known, mount_point) != mount_point) file_.MarkChanged();
  return true;
}

bool VolumeLedger::IsListed(const std::string& name) const {
  const auto has = [&name](const std::vector<std::string>& names) {
    return std::binary_search(names.begin(), names.end(), name);
  };
  return has(state_.volumes) || (state_.other_volumes && has(*state_.other_volumes));
}

// An entry is published together with its name, or the volume would count as missing.
void VolumeLedger::Put(const std::string& name, Volume volume) {
  const auto own = state_.volume_records.find(name);
  const bool lists = !volume.removed && !IsListed(name) && state_.other_volumes;
  if (own != state_.volume_records.end() && own->second == volume && !lists) return;
  const LedgerState before = state_;
  if (lists) {
    auto& names =
        volume.kind == model::DataKind::kHostPath ? *state_.other_volumes : state_.volumes;
    names.insert(std::upper_bound(names.begin(), names.end(), name), name);
  }
  state_.volume_records.insert_or_assign(name, std::move(volume));
  Commit(before);
}

Volume VolumeLedger::NextGeneration(const model::Allocation& allocation,
                                    const model::DataMount& mount) const {
  const std::optional<int64_t> pending = PendingOf(allocation, mount.name);
  const Volume former = Known(mount.name).value_or(Volume());
  const int64_t unused = former.generation + 1;
  return {.host = host(),
          .owner = allocation.slot,
          .kind = mount.kind,
          .path = mount.path,
          .generation = pending.value_or(std::max(allocation.since, unused)),
          .adopted = !pending,
          .mirror = MirrorOf(mount.name),
          .hostnames = former.hostnames};
}

bool VolumeLedger::Propose(const model::Allocation& allocation, const model::DataMount& mount) {
  if (allocation.slot.is_global()) {
    Adopt(allocation, mount);
    return false;
  }
  const std::optional<Volume> known = Known(mount.name);
  Volume next = NextGeneration(allocation, mount);
  if (known && !known->removed && next.adopted) {
    if (known->host == host()) Put(mount.name, *known);
    return false;
  }
  next.proposed = next.adopted ? known.value_or(Volume()).generation
                               : allocation.new_volumes.at(mount.name).replaces;
  Put(mount.name, std::move(next));
  return true;
}

void VolumeLedger::Adopt(const model::Allocation& allocation, const model::DataMount& mount) {
  const std::optional<Volume> known = Known(mount.name);
  bool is_new = !known || known->removed;
  if (allocation.slot.is_global()) {
    const auto own = state_.volume_records.find(mount.name);
    is_new = own == state_.volume_records.end() || own->second.removed;
  } else if (!is_new && known->host != host()) {
    // An earlier version may have left copies in use on two hosts. The younger container's wins.
    is_new = known->adopted && allocation.since > known->generation;
  }
  if (is_new) Put(mount.name, NextGeneration(allocation, mount));
}

void VolumeLedger::SetHostname(const std::string& name, const model::SlotId& slot,
                               const std::string& hostname) {
  // Hundreds of replicas may share a volume. A default name needs its entry only for a restore into
  // another application.
  constexpr size_t kManySlots = 16;
  std::optional<Volume> known = Known(name);
  const auto own = state_.volume_records.find(name);
  const bool is_proposed = own != state_.volume_records.end() && own->second.proposed;
  if (!known || known->removed || known->host != host() || is_proposed) return;
  const auto [entry, is_new] = known->hostnames.try_emplace(slot.ToString());
  if (is_new && known->hostnames.size() > kManySlots && hostname == DefaultHostname(slot)) return;
  if (std::exchange(entry->second, hostname) == hostname) return;
  const LedgerState before = state_;
  state_.volume_records.insert_or_assign(name, *std::move(known));
  Commit(before);
}

void VolumeLedger::EnterUnused(const model::Allocation& allocation, const std::string& name) {
  const std::optional<int64_t> generation = PendingOf(allocation, name);
  std::optional<Volume> volume = Known(name);
  if (!volume || !generation) return;
  volume->host = host();
  volume->generation = *generation;
  volume->removed = options_.now();
  Put(name, *std::move(volume));
}

void VolumeLedger::Enter(const std::string& name, const Volume& record) {
  const std::optional<Volume> known = Known(name);
  Put(name, known && known->IsNewerThan(record) ? *known : record);
}

void VolumeLedger::Expect(std::map<std::string, Volume> records) {
  std::erase_if(records, [this](const auto& record) { return EntryOf(record.first) != nullptr; });
  if (records.empty()) return;
  const LedgerState before = state_;
  state_.volume_records.merge(records);
  Commit(before);
}

void VolumeLedger::MarkRemoved(const std::string& name) {
  const LedgerState before = state_;
  std::optional<Volume> known = Known(name);
  std::erase(state_.volumes, name);
  if (state_.other_volumes) std::erase(*state_.other_volumes, name);
  state_.volume_records.erase(name);
  if (known && known->host == host()) {
    known->removed = options_.now();
    state_.volume_records.emplace(name, *std::move(known));
  }
  ++changes_;  // Also if no listing had it yet.
  Commit(before);
}

void VolumeLedger::SetListing(std::vector<std::string> volumes,
                              std::vector<std::string> other_volumes) {
  RefreshGuard();
  std::sort(volumes.begin(), volumes.end());
  std::sort(other_volumes.begin(), other_volumes.end());
  // The list of peers may be long, so it stays out of this frequent comparison.
  RestoreGuard guard = std::exchange(state_.restore, {});
  const LedgerState before = state_;
  state_.volumes = std::move(volumes);
  state_.other_volumes = std::move(other_volumes);
  Prune();
  const bool changed = state_ != before;
  state_.restore = std::move(guard);
  if (changed) Commit(before);
  WakeWaiters();
}

void VolumeLedger::PublishOptions(const model::StringMap& digests) {
  if (parts_.report.info().volume_options == digests) return;
  parts_.report.AmendInfo([&digests](model::HostInfo& info) { info.volume_options = digests; });
}

void VolumeLedger::Prune() {
  // A write of the scheduler that began before the removal has ended long before this.
  constexpr int64_t kKeepRemoved = int64_t{10} * 60 * 1000;
  const auto& records = parts_.view.resources().volumes();
  std::erase_if(state_.mount_points, [this](const auto& entry) {
    return entry.first != WithGeneration(entry.first.substr(0, entry.first.rfind('@')));
  });
  const std::set<std::string> reserved = ReservedVolumeNames(state_, options_.now());
  std::erase_if(state_.volume_records, [&](const auto& entry) {
    const Volume& volume = entry.second;
    if (volume.host != host() || volume.owner.is_global() || volume.proposed)
      return !IsListed(entry.first);
    if (!volume.removed || options_.now() < *volume.removed + kKeepRemoved) return false;
    if (reserved.contains(entry.first) && !IsListed(entry.first)) return false;
    const auto record = records.find(entry.first);
    return parts_.view.hosts().contains(host()) &&
           (record == records.end() || !volume.IsNewerThan(record->second));
  });
}

std::optional<Volume> VolumeLedger::SuccessorOf(const std::string& name, const Volume& own) const {
  const model::ClusterView& view = parts_.view;
  const auto found = view.resources().volumes().find(name);
  if (found != view.resources().volumes().end() && !own.owner.is_global()) {
    const Volume& record = found->second;
    const bool decides = own.proposed && !record.removed && record.generation > *own.proposed;
    if (decides || record.IsNewerThan(own)) return record;
  }
  // A scheduler of an earlier version writes no records.
  const auto leader = view.scheduler() ? view.hosts().find(*view.scheduler()) : view.hosts().end();
  const bool is_older =
      leader != view.hosts().end() && leader->second.info && !leader->second.info->other_volumes;
  if (!own.proposed || !is_older || !IsPublished(name)) return std::nullopt;
  Volume accepted = own;
  accepted.proposed.reset();
  return accepted;
}

// With a newer record in its own file, the host knows that its copy is outdated even if the store
// forgets that.
void VolumeLedger::FollowRecords() {
  std::optional<LedgerState> before;
  for (auto& [name, volume] : state_.volume_records) {
    std::optional<Volume> successor = SuccessorOf(name, volume);
    if (!successor) continue;
    if (!before) before = state_;
    volume = *std::move(successor);
  }
  if (before) Commit(*before);
}

// The wait for a host also ends with time, without a change of the view.
void VolumeLedger::RefreshGuard() {
  if (awaits_hosts() && parts_.view.hosts().contains(host())) UpdateGuard(false);
}

Background VolumeLedger::SavePeersLater() {
  KEELSON_AWAIT(parts_.loop.Sleep(absl::Seconds(30)));
  saving_peers_ = false;
  file_.MarkChanged();
}

void VolumeLedger::UpdateGuard(bool restored) {
  // Many hosts would rewrite their long lists for each host that starts. One that forgets a new
  // peer in a crash learns of it from the others.
  constexpr size_t kManyPeers = 100;
  RestoreGuard& guard = state_.restore;
  const bool is_urgent = restored || awaits_hosts() || guard.peers.size() < kManyPeers;
  const bool changed = restored ? guard.Update(parts_.view, restored, options_.now())
                                : guard.Follow(parts_.view, &mark_, options_.now());
  if (changed && is_urgent) file_.MarkChanged();
  if (changed && !is_urgent && !std::exchange(saving_peers_, true)) scope_.Spawn(SavePeersLater());
  std::vector<std::string> unregistered = state_.restore.Unregistered();
  if (unregistered == parts_.report.info().unregistered_hosts) return;
  parts_.report.AmendInfo([&](model::HostInfo& info) { info.unregistered_hosts = unregistered; });
}

std::optional<std::string> VolumeLedger::AwaitedHost() {
  RefreshGuard();
  return state_.restore.FirstAwaited(parts_.view);
}

void VolumeLedger::OnViewChanged(bool restored) {
  if (restored) {
    peers_before_restore_ = state_.restore.peers;
    // The former store may have accepted the proposal of a host that has not reported yet.
    const LedgerState before = state_;
    std::erase_if(state_.volume_records,
                  [](const auto& one) { return one.second.proposed.has_value(); });
    Commit(before);
  }
  // A host that counts as having reported must have named the hosts that it awaits.
  UpdateGuard(restored);
  if (restored || parts_.report.info().reporting_since == 0) {
    parts_.report.AmendInfo(
        [this](model::HostInfo& info) { info.reporting_since = options_.now(); });
  }
  FollowRecords();
  WakeWaiters();
}

void VolumeLedger::OnRestoreSaved() {
  peers_before_restore_.reset();
  file_.MarkChanged();
}

void VolumeLedger::WakeWaiters() {
  for (const client::Promise<Done>& waiter : std::exchange(waiters_, {})) waiter.Set(Done());
}

bool VolumeLedger::IsPublished(const std::string& name) const {
  const auto self = parts_.view.hosts().find(host());
  if (self == parts_.view.hosts().end() || !self->second.info) return false;
  const model::HostInfo& stored = *self->second.info;
  const auto own = state_.volume_records.find(name);
  if (own == state_.volume_records.end()) return stored.HasVolume(name) == IsListed(name);
  const auto report = stored.volume_records.find(name);
  return report != stored.volume_records.end() && !own->second.IsNewerThan(report->second);
}

client::Future<Done> VolumeLedger::AwaitPublished(std::string name) {
  while (!IsPublished(name)) KEELSON_AWAIT_OK(waiters_.emplace_back(parts_.loop).GetFuture());
  co_return Done();
}

client::Future<Done> VolumeLedger::AwaitDecision(std::string name) {
  const client::EventLoop::Instant deadline = parts_.loop.Now() + absl::Minutes(1);
  while (parts_.loop.Now() < deadline) {
    const auto own = state_.volume_records.find(name);
    if (own == state_.volume_records.end() || !own->second.proposed) co_return Done();
    KEELSON_AWAIT_OK(waiters_.emplace_back(parts_.loop).GetFuture());
  }
  co_return absl::DeadlineExceededError("the scheduler has not recorded the volume " + name);
}

}  // namespace keelson::agent
