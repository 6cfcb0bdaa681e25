#include "cluster/control/volumes/mirrors.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/containers/tasks.h"
#include "cluster/control/volumes/moves.h"
#include "cluster/control/volumes/trash_seam.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/mirror/controllers/controller.h"
#include "cluster/mirror/controllers/placement.h"
#include "cluster/mirror/controllers/status.h"
#include "cluster/model/inventory.h"
#include "cluster/model/move.h"

namespace keelson::control {
namespace {

using MirrorState = mirror::MirrorStatus::State;
// Changes `next`, which is the stored record with a new version, or refuses.
using MirrorEdit = std::function<absl::Status(const model::ClusterView& view, model::Mirror& next)>;

template <typename... Parts>
absl::Status MirrorRefusal(const Parts&... parts) {
  return Refused(absl::FailedPreconditionError(absl::StrCat(parts...)));
}

Future<model::Mirror> EditMirror(const Context& context, std::string name, MirrorEdit edit) {
  constexpr int kAttempts = 5;
  const std::string key = model::KeyFor<model::Mirror>({name});
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    KEELSON_AWAIT_VALUE(view, ReadCluster(context));
    const model::Mirror* const stored = FindMirror(view, name);
    if (stored == nullptr || stored->removed) co_return MirrorRefusal("there is no mirror ", name);
    model::Mirror next = stored->Next(context.now());
    if (absl::Status edited = edit(view, next); !edited.ok()) co_return edited;
    if (!next.store) co_return MirrorRefusal(mirror::StatusOf(view, name).detail);
    client::Txn txn;
    txn.If(client::Compare::Value(key).Equals(ToJson(*stored)))
        .Then(client::Op::Put(key, ToJson(next)));
    KEELSON_AWAIT_RESULT(result, context.client.kv().CommitAsync(txn));
    if (absl::IsPermissionDenied(result.status())) {
      co_return Refused(absl::PermissionDeniedError(
          "permission denied: only an admin may move, verify or remove the copies of " + name));
    }
    if (!result.ok()) co_return result.status();
    if (result->succeeded) co_return next;
  }
  co_return MirrorRefusal("the record of ", name, " keeps changing; try again");
}

// Returns a volume that a conversion is taking out of the mirror.
std::optional<std::string> LeavingVolumeOf(const model::ClusterView& view,
                                           const std::string& mirror) {
  for (const auto& [key, move] : view.records().Of<model::Move>()) {
    if (move.kind != model::Move::Kind::kConvert || move.has_switched() || move.is_finished())
      continue;
    for (const auto& [name, record] : VolumesOfMirror(view, mirror)) {
      if (move.volumes.contains(name)) return name;
    }
  }
  return std::nullopt;
}

absl::Status AimMirror(const model::ClusterView& view, const std::string& name,
                       const std::string& host, model::Mirror& next) {
  if (!view.hosts().contains(host))
    return MirrorRefusal("there is no host ", host, "; see `kvctl node ls`");
  if (host == next.primary) next.handing_over.reset();
  if (next.handing_over && host != next.copy)
    return MirrorRefusal("the volumes are switching to ", *next.copy, "; try again afterwards");
  if (const auto status = mirror::StatusOf(view, name); status.state == MirrorState::kUnavailable)
    return MirrorRefusal(status.detail, "; see `kvctl volume use --help`");
  const bool cancels = next.move_to && host == next.primary;
  next.move_error.reset();
  next.move_to.reset();
  const mirror::MirrorPlacement placement(view, name, next);
  // Without an error in the record, the scheduler would begin its move again.
  if (cancels && placement.LastingObjection(host)) next.move_error = "a user cancelled it";
  if (host == next.primary) return absl::OkStatus();
  if (const auto leaving = LeavingVolumeOf(view, name)) return CheckNotMoving(view, *leaving);
  auto objection = placement.ImageObjection(host);
  if (!objection) objection = placement.ServiceObjection(host);
  if (objection) return MirrorRefusal(host, " ", *objection);
  next.move_to = host;
  return absl::OkStatus();
}

// Returns what a slot that uses the mirror still waits for.
std::optional<std::string> UnreadyMirrorUser(const model::ClusterView& view,
                                             const std::string& name) {
  const model::Mirror& mirror = *FindMirror(view, name);
  const auto volumes = VolumesOfMirror(view, name);
  const auto is_held = [&volumes](const model::DataMount& mount) {
    return volumes.contains(mount.name);
  };
  for (const model::Allocation& slot : mirror::DesiredSlotsOf(view, mirror.app)) {
    if (view.apps().at(mirror.app).desired->IsStopped(slot.service()) ||
        absl::c_none_of(AllDataOf(view, slot), is_held))
      continue;
    const auto is_ready = [&](const auto* entry) {
      const auto& status = entry->second.status;
      return entry->second.allocation && *entry->second.slot() == slot.slot && status &&
             (status->phase == model::Phase::kComplete ||
              (entry->first.host == mirror.primary && status->ready()));
    };
    if (absl::c_none_of(view.TasksOf(mirror.app), is_ready))
      return absl::StrCat(slot.slot.ToString(), " is not ready on ", mirror.primary, " yet");
  }
  return std::nullopt;
}

std::string LostWritesText(const model::Mirror& mirror, const mirror::MirrorStatus& status,
                           const std::string& host, model::Millis now) {
  const std::optional<model::Millis> since =
      mirror.kept.contains(host) ? mirror.term : status.since;
  if (!since || !mirror.store || host == mirror.primary)
    return absl::StrCat("the copy on ", host, " may lack writes, and its age is unknown");
  return absl::StrCat(
      "the copy on ", host, " lacks all writes since ",
      absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", absl::FromUnixMillis(*since), absl::UTCTimeZone()),
      ", ", absl::FormatDuration(absl::Seconds(std::max<int64_t>(now - *since, 0) / 1000)), " ago");
}

// Returns a valid volume of the mirror, or one that a conversion is putting into it.
std::optional<std::string> AnyVolumeOf(const model::ClusterView& view, const std::string& mirror) {
  if (const auto held = VolumesOfMirror(view, mirror); !held.empty()) return held.begin()->first;
  for (const auto& [key, move] : view.records().Of<model::Move>()) {
    for (const auto& [name, volume] : move.volumes) {
      if (!move.is_finished() && volume.next.mirror == mirror) return name;
    }
  }
  return std::nullopt;
}

// The hosts whose images have data that DiscardMirrorCopy would delete from its last place.
std::set<std::string> HostsWithOwnData(const model::ClusterView& view, const std::string& name,
                                       const std::optional<std::string>& only) {
  const model::Mirror* const mirror = FindMirror(view, name);
  if (mirror == nullptr || mirror->removed || (!only && AnyVolumeOf(view, name))) return {};
  std::set<std::string> hosts = mirror->kept;
  if (!only && mirror->formatted) hosts.insert(mirror->primary);
  std::erase_if(hosts, [&](const std::string& host) {
    const model::MirrorReport* const report = FindMirrorReport(view, name, host);
    return host != only.value_or(host) || report == nullptr || report->image_bytes == 0 ||
           mirror::HasRetiredMirror(view, name, host) || !view.hosts().contains(host) ||
           !view.hosts().at(host).info;
  });
  return hosts;
}

Future<Done> TrashImages(const Context& context, std::string mirror,
                         std::optional<std::string> only, Disposal disposal) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  const std::set<std::string> hosts = HostsWithOwnData(view, mirror, only);
  for (const std::string& host : hosts) {
    absl::Status status = absl::UnavailableError("that host is lost");
    if (!view.hosts().at(host).info->features.contains(model::kTrashFeature)) {
      status = absl::UnimplementedError("its agent is too old to have a trash");
    } else if (context.trash == nullptr) {
      status = absl::UnimplementedError("agents accept only users who have run `kvctl login`");
    } else if (view.IsLive(host)) {
      const api::HostAddress agent = AgentAddress(host, *view.hosts().at(host).info);
      KEELSON_AWAIT_RESULT(copied, context.trash->Remove(agent, mirror, Disposal::kTrash));
      status = copied.status();
    }
    if (status.ok()) continue;
    // The agent's advice is for a volume, and would purge the valid copy.
    const std::string cause(status.message().substr(0, status.message().find("; try again")));
    const bool is_still_copying = absl::IsAborted(status) || absl::IsCancelled(status);
    if (disposal == Disposal::kTrashOrRefuse || is_still_copying) {
      co_return MirrorRefusal("the image on ", host, " stays: ", cause,
                              "; add --purge to delete it without the trash");
    }
    context.Report(DataNotice{DataNotice::Kind::kSkipsTrash, "the image on " + host, cause});
  }
  co_return Done();
}

}  // namespace

std::optional<std::string> MirrorNamedBy(const model::ClusterView& view, const std::string& name) {
  const auto record = view.resources().volumes().find(name);
  if (record != view.resources().volumes().end() && !record->second.removed)
    return record->second.mirror;
  return FindMirror(view, name) != nullptr ? std::optional(name) : std::nullopt;
}

Future<Done> MoveMirror(const Context& context, std::string mirror, std::string host) {
  const MirrorEdit aim = [&](const model::ClusterView& view, model::Mirror& next) {
    return AimMirror(view, mirror, host, next);
  };
  KEELSON_AWAIT_OK(EditMirror(context, mirror, aim));
  co_return Done();
}

Future<Done> WaitForMirror(const Context& context, std::string mirror, std::string host,
                           CopyProgress progress) {
  constexpr model::Millis kStalledAfter = mirror::kHandOverTimeout + 30'000;
  const auto arrived = [&](const model::ClusterView& view) -> absl::StatusOr<GoalState> {
    const model::Mirror* const record = FindMirror(view, mirror);
    if (record == nullptr) return MirrorRefusal("the volumes were removed meanwhile");
    if (record->primary != host && record->move_to != host) {
      return MirrorRefusal(
          "the volumes stay on ", record->primary, ": ",
          record->move_error.value_or("a fail-over or another request came first"));
    }
    const mirror::MirrorStatus status = mirror::StatusOf(view, mirror);
    const bool has_arrived = record->primary == host && status.state < MirrorState::kSwitching;
    const std::optional<std::string> text =
        has_arrived ? UnreadyMirrorUser(view, mirror) : status.detail;
    if (!text) return Reached();
    return UnderWay{.steps = {*text},
                    .timeout = absl::Milliseconds(kStalledAfter),
                    .error = absl::DeadlineExceededError(*text + "; see `kvctl ps`")};
  };
  ClusterWatch watch(context);
  KEELSON_AWAIT_OK(watch.WaitFor(arrived, {std::move(progress)}));
  co_return Done();
}

Future<MirrorTargets> EvacuateMirrors(const Context& context, std::string host) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  MirrorTargets targets;
  for (const auto& entry : view.records().Of<model::Mirror>()) {
    const std::string& name = entry.first.name;
    const model::Mirror& mirror = entry.second;
    if (!mirror.hosts().contains(host) || VolumesOfMirror(view, name).empty()) continue;
    if (mirror.primary != host) {
      targets[name] = mirror.primary;
    } else if (const auto target = mirror::MirrorPlacement(view, name, mirror).ChoosePrimary()) {
      KEELSON_AWAIT_RESULT(asked, MoveMirror(context, name, *target));
      targets[name] = *target;
      if (!asked.ok()) targets[name] = asked.status();
    } else {
      targets[name] = MirrorRefusal("no other host can run the services of ", mirror.app.str());
    }
  }
  co_return targets;
}

Future<Done> WaitForEvacuation(const Context& context, std::string host, MirrorTargets targets,
                               CopyProgress progress) {
  for (const auto& entry : targets) {
    if (entry.second.ok())
      KEELSON_AWAIT_OK(WaitForMirror(context, entry.first, *entry.second, progress));
  }
  for (const auto& entry : targets) {
    KEELSON_AWAIT_VALUE(before, ReadCluster(context));
    if (const model::Mirror* const moved = FindMirror(before, entry.first))
      KEELSON_AWAIT_OK(WaitForCopies(context, moved->app, progress));
    KEELSON_AWAIT_VALUE(after, ReadCluster(context));
    const model::Mirror* const mirror = FindMirror(after, entry.first);
    if (mirror == nullptr || !mirror->hosts().contains(host)) continue;
    co_return MirrorRefusal(host, " still has a copy of the volumes of ", mirror->app.str(), ": ",
                            mirror->problem.value_or("see `kvctl volume ls`"));
  }
  co_return Done();
}

Future<std::optional<std::string>> UseMirrorCopy(const Context& context, std::string mirror,
                                                 std::string host, LostWrites lost) {
  std::optional<std::string> loss;
  const MirrorEdit use = [&](const model::ClusterView& view, model::Mirror& next) {
    using Image = model::MirrorReport::Image;
    const mirror::MirrorStatus status = mirror::StatusOf(view, mirror);
    loss.reset();
    // While the primary works, its copy can catch up first.
    if (status.state != MirrorState::kUnavailable && !next.kept.contains(host))
      return AimMirror(view, mirror, host, next);
    const model::MirrorReport* const report = FindMirrorReport(view, mirror, host);
    if (!view.IsLive(host)) return MirrorRefusal(host, " is lost");
    if (report == nullptr || !mirror::IsCompleteCopy(next, host, *report)) {
      return MirrorRefusal(
          host,
          " has no complete copy; restore a backup, or start empty with `kvctl up --new-volume`");
    }
    loss = LostWritesText(next, status, host, context.now());
    if (report->image == Image::kBroken)
      loss = absl::StrCat(host == next.primary ? "" : *loss + "; ", "the disk of ", host,
                          " has failed a read or a write, so files may be damaged");
    if (lost == LostWrites::kRefuse) return MirrorRefusal(*loss, "; pass --force to use it anyway");
    next = mirror::ForcePrimary(next, host, context.now());
    next.store = FindMirrorHost(view, host)->store;
    return absl::OkStatus();
  };
  KEELSON_AWAIT_OK(EditMirror(context, mirror, use));
  co_return loss;
}

Future<Done> DiscardMirrorCopy(const Context& context, std::string mirror,
                               std::optional<std::string> host, Disposal disposal) {
  if (disposal != Disposal::kPurge) KEELSON_AWAIT_OK(TrashImages(context, mirror, host, disposal));
  const MirrorEdit discard = [&](const model::ClusterView& view, model::Mirror& next) {
    if (!host) {
      const auto volume = AnyVolumeOf(view, mirror);
      next.removed = true;
      return !volume ? absl::OkStatus() : MirrorRefusal(mirror, " holds the volume ", *volume);
    }
    if (next.kept.erase(*host) > 0) return absl::OkStatus();
    if (host != next.copy || mirror::StatusOf(view, mirror).state != MirrorState::kStale) {
      return MirrorRefusal(
          "only a kept copy, or the stale copy of a working primary, can be removed alone; ",
          "`kvctl up --copies 1` gives up the second copy");
    }
    next.copy.reset();
    next.reversible = false;
    next.epoch = next.pairing = next.version;
    return absl::OkStatus();
  };
  KEELSON_AWAIT_OK(EditMirror(context, mirror, discard));
  co_return Done();
}

std::optional<api::HostAddress> AgentWithKeptImage(const model::ClusterView& view,
                                                   const std::string& host) {
  const auto keeps = [&host](const auto& mirror) { return mirror.second.kept.contains(host); };
  if (!view.IsLive(host) || !view.hosts().at(host).info ||
      absl::c_none_of(view.records().Of<model::Mirror>(), keeps))
    return std::nullopt;
  return AgentAddress(host, *view.hosts().at(host).info);
}

Future<model::Verification> VerifyMirror(const Context& context, std::string mirror) {
  const MirrorEdit ask = [&](const model::ClusterView& view, model::Mirror& next) {
    next.verify_request = next.version;
    const mirror::MirrorStatus status = mirror::StatusOf(view, mirror);
    return status.state == MirrorState::kCurrent ? absl::OkStatus() : MirrorRefusal(status.detail);
  };
  KEELSON_AWAIT_VALUE(asked, EditMirror(context, mirror, ask));
  const model::MirrorReport* report = nullptr;
  const auto verified = [&](const model::ClusterView& view) -> GoalState {
    report = FindMirrorReport(view, mirror, asked.primary);
    if (report != nullptr && report->saved.verified &&
        report->saved.verified->request >= asked.version)
      return Reached();
    if (report != nullptr && report->primary && report->saved.verifying &&
        view.IsLive(asked.primary))
      return UnderWay();
    return Blocked{
        MirrorRefusal("the verification was interrupted: ", mirror::StatusOf(view, mirror).detail),
        absl::Seconds(30)};
  };
  ClusterWatch watch(context);
  KEELSON_AWAIT_OK(watch.WaitFor(verified));
  co_return report->saved.verified.value();
}

}  // namespace keelson::control
