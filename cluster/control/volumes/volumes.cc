#include "cluster/control/volumes/volumes.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/containers/tasks.h"
#include "cluster/control/volumes/moves.h"
#include "cluster/control/volumes/trash_seam.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/model/keys.h"
#include "cluster/model/mirror.h"
#include "cluster/schedule/eligible.h"

namespace keelson::control {
namespace {

std::optional<std::string> MirrorWithCopy(const model::ClusterView& view, const std::string& name,
                                          const std::string& host) {
  for (const auto& [key, mirror] : view.records().Of<model::Mirror>()) {
    const model::MirrorReport* const report = FindMirrorReport(view, key.name, host);
    if (report != nullptr && report->volumes.contains(name)) return key.name;
  }
  return std::nullopt;
}

std::vector<VolumeCopy> AllVolumes(const model::ClusterView& view) {
  std::vector<VolumeCopy> copies;
  for (model::VolumeCopy& volume : model::VolumesIn(view)) {
    // A former primary lists the name of a mirrored volume until it has noticed the fail-over.
    if (volume.record && volume.record->mirror && volume.record->host != volume.host &&
        MirrorWithCopy(view, volume.name, volume.host) == volume.record->mirror)
      continue;
    VolumeCopy& copy = copies.emplace_back(VolumeCopy{std::move(volume)});
    copy.host_is_lost = !view.IsLive(copy.host);
    copy.incoming = model::IsIncoming(view, copy.name, copy.host);
    copy.changeable = CheckNotMoving(view, copy.name);
    const auto host = view.hosts().find(copy.host);
    if (host != view.hosts().end() && host->second.info)
      copy.agent = AgentAddress(copy.host, *host->second.info);
  }
  return copies;
}

bool IsAnonymous(const VolumeCopy& copy) {
  return copy.record && copy.record->kind == model::DataKind::kAnonymousVolume;
}

Future<Done> ReplaceRecord(const Context& context, std::string name, model::Volume from,
                           model::Volume to) {
  const std::string key = model::VolumeKey(name);
  client::Txn txn;
  txn.If(client::Compare::Value(key).Equals(model::ToJson(from)))
      .Then(client::Op::Put(key, model::ToJson(to)));
  KEELSON_AWAIT_RESULT(committed, context.client.kv().CommitAsync(txn));
  if (absl::IsPermissionDenied(committed.status())) {
    co_return Refused(absl::PermissionDeniedError(absl::StrCat(
        "permission denied: only an admin may ",
        to.removed ? "remove a volume of a removed host, such as " : "choose the valid copy of ",
        name)));
  }
  if (!committed.ok()) co_return committed.status();
  if (committed->succeeded) co_return Done();
  co_return Refused(
      absl::AbortedError(absl::StrCat("the record of ", name, " has changed; try again")));
}

absl::Status CheckHasCopy(const model::ClusterView& view, const std::string& name,
                          model::DataKind kind, const std::string& host) {
  if (model::IsIncoming(view, name, host)) {
    return Refused(absl::FailedPreconditionError(
        absl::StrCat("the copy of ", name, " on ", host, " is the incomplete one of a move")));
  }
  const auto target = view.hosts().find(host);
  // AwaitHostPath checks a path afterwards.
  if (target != view.hosts().end() && target->second.info &&
      (kind == model::DataKind::kHostPath || target->second.info->HasVolume(name)))
    return absl::OkStatus();
  return Refused(absl::NotFoundError(absl::StrCat(host, " has not reported a copy of ", name,
                                                  "; hosts list their volumes every 10 seconds")));
}

// A container on the valid copy stops once that is outdated, even if it gets no successor.
absl::Status CheckUsersCanFollow(const model::ClusterView& view, const std::string& name,
                                 const std::string& from, const std::string& to) {
  if (from == to || !view.IsLive(from)) return absl::OkStatus();
  const auto is_named = [&name](const model::DataMount& one) { return one.name == name; };
  for (const auto* const entry : view.TasksOn(from)) {
    const model::Task& task = entry->second;
    if (!task.allocation || task.allocation->stopped || !task.status || !task.status->running ||
        absl::c_none_of(AllDataOf(view, *task.allocation), is_named))
      continue;
    // The user may have changed the constraints already.
    const ServiceId& service = task.allocation->slot.service;
    const model::Release* const release = DesiredRelease(view, service.app);
    if (release == nullptr || !release->application.services.contains(service.name)) continue;
    const std::string cause = schedule::IneligibleBecause(
        to, view.hosts().at(to),
        schedule::ServiceOf(service.name, release->application.services.at(service.name)));
    if (cause.empty()) continue;
    return Refused(absl::FailedPreconditionError(
        absl::StrCat(service.ToString(), " would stop, because it cannot run on ", to, ", which ",
                     cause, "; change that first, or stop the service with `kvctl stop`")));
  }
  return absl::OkStatus();
}

// A host looks for a path only once a record names it, and lists its volumes every 10 seconds.
Future<Done> AwaitHostPath(const Context& context, std::string name, model::Volume record,
                           std::string former_host) {
  std::string message = absl::StrCat(record.host, " does not report ", record.path,
                                     ", so the services of ", name, " wait; copy the files there");
  if (former_host != record.host)
    absl::StrAppend(&message, ", or go back with `kvctl volume use ", name, " ", former_host, "`");
  const auto found = [&](const model::ClusterView& view) -> absl::StatusOr<GoalState> {
    if (!model::IsMissing(view, name, record)) return Reached();
    return UnderWay{.timeout = absl::Seconds(25), .error = absl::NotFoundError(message)};
  };
  ClusterWatch watch(context);
  KEELSON_AWAIT_RESULT(waited, watch.WaitFor(found, {.needs_scheduler = false}));
  co_return waited;
}

Future<Done> PurgeOnHost(const Context& context, VolumeCopy copy) {
  if (context.trash != nullptr) {
    KEELSON_AWAIT_RESULT(purged, context.trash->Remove(*copy.agent, copy.name, Disposal::kPurge));
    if (purged.ok()) co_return Done();
    if (!absl::IsUnimplemented(purged.status())) co_return purged.status();
  }
  // An older agent has only this call, and deletes at once.
  KEELSON_AWAIT_RESULT(removed, (*context.agents)->RemoveVolume(*copy.agent, copy.name));
  co_return removed;
}

Future<bool> RemoveOnHost(const Context& context, VolumeCopy copy, Disposal disposal) {
  const bool is_only_forgotten = copy.record && copy.record->kind == model::DataKind::kHostPath;
  if (context.trash != nullptr && disposal != Disposal::kPurge && !is_only_forgotten) {
    KEELSON_AWAIT_RESULT(kept, context.trash->Remove(*copy.agent, copy.name, disposal));
    if (!absl::IsUnimplemented(kept.status())) co_return kept;
    std::string cause(kept.status().message());
    if (cause.empty()) cause = absl::StrCat("the agent of ", copy.host, " is too old to have one");
    if (disposal == Disposal::kTrashOrRefuse) {
      co_return Refused(absl::FailedPreconditionError(absl::StrCat(
          "the trash cannot keep ", copy.name, ": ", cause, "; `kvctl volume rm --purge ",
          copy.name, " --host ", copy.host, "` deletes it for good")));
    }
    context.Report(DataNotice{DataNotice::Kind::kSkipsTrash, copy.name, cause});
  }
  KEELSON_AWAIT_OK(PurgeOnHost(context, copy));
  co_return false;
}

// Yields whether the data is in the trash.
Future<bool> RemoveVolumeCopy(const Context& context, VolumeCopy copy, Disposal disposal) {
  if (!copy.changeable.ok()) co_return copy.changeable;
  if (!copy.agent) {
    // No agent can report the removal of a volume whose host has left the cluster.
    KEELSON_CHECK(copy.record.has_value(), "only a record names such a host");
    model::Volume removed = *copy.record;
    removed.removed = context.now();
    KEELSON_AWAIT_OK(ReplaceRecord(context, copy.name, *copy.record, removed));
    co_return false;
  }
  Agents& agents = **context.agents;
  KEELSON_AWAIT_RESULT(reached, agents.Ping(*copy.agent, absl::Seconds(3)));
  if (!reached.ok() && copy.host_is_lost) {
    co_return Refused(absl::UnavailableError(
        absl::StrCat("the agent of ", copy.host, " is lost; start it or, if the host is gone for ",
                     "good, run `kvctl node rm ", copy.host, "`, and then try again")));
  }
  if (!reached.ok()) co_return Refused(reached.status());
  KEELSON_AWAIT_RESULT(removed, RemoveOnHost(context, copy, disposal));
  if (absl::IsNotFound(removed.status())) co_return false;
  if (absl::IsInvalidArgument(removed.status()))
    co_return Refused(absl::FailedPreconditionError(removed.status().message()));
  if (absl::IsAlreadyExists(removed.status())) co_return VolumeInUseError(copy);
  co_return removed;
}

bool IsValidInMirror(const VolumeCopy& copy) {
  return copy.state == VolumeCopy::State::kValid && copy.record && copy.record->mirror;
}

// If a mirror moves or fails over meanwhile, the record names a host that has removed nothing.
// Only a quorum can rule that out. Yields the names of such volumes.
Future<std::set<std::string>> FindOvertaken(const Context& context,
                                            std::vector<VolumeCopy> removed) {
  std::set<std::string> moved;
  if (removed.empty()) co_return moved;
  ClusterReader reader(context);
  KEELSON_AWAIT_RESULT(read, reader.Load(ClusterReader::Extent::kCluster, {}));
  if (!read.ok()) co_return client::WithOutcome(read.status(), client::Outcome::kUnknown);
  for (const VolumeCopy& copy : removed) {
    const std::optional<model::Volume> newest = NewestVolume(reader.view(), copy.name);
    if (newest && !newest->removed && newest->copied && newest->mirror == copy.record->mirror &&
        newest->generation > copy.record->generation)
      moved.insert(copy.name);
  }
  co_return moved;
}

// Reports those of the `removals` of mirrored `copies` that no move has overtaken.
Future<Done> ConfirmRemovals(const Context& context, std::vector<VolumeCopy> copies,
                             std::vector<VolumeRemoval> removals, Disposal disposal) {
  KEELSON_AWAIT_RESULT(moved, FindOvertaken(context, std::move(copies)));
  for (VolumeRemoval& removal : removals) {
    removal.status = moved.status();
    if (!moved.ok() || !moved->contains(removal.volume)) context.Report(removal);
  }
  if (!moved.ok()) co_return moved.status();
  if (moved->empty()) co_return Done();
  co_return absl::AbortedError(absl::StrCat(
      "the mirror of ", absl::StrJoin(*moved, ", "), " has moved during the removal; ",
      "complete it with `kvctl volume rm ", disposal == Disposal::kPurge ? "--purge " : "",
      absl::StrJoin(*moved, " "), "`"));
}

}  // namespace

Future<std::vector<VolumeCopy>> ListVolumes(const Context& context) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  co_return AllVolumes(view);
}

Future<VolumeCopy> FindVolume(const Context& context, std::string name,
                              std::optional<std::string> host) {
  KEELSON_AWAIT_VALUE(copies, ListVolumes(context));
  std::erase_if(copies, [&](const VolumeCopy& copy) {
    return copy.name != name || (host ? copy.host != *host : copy.incoming);
  });
  if (copies.size() == 1) co_return copies.front();
  if (copies.empty()) {
    co_return Refused(
        absl::NotFoundError(absl::StrCat("there is no volume ", name, host ? " on " + *host : "",
                                         "; `kvctl volume ls` lists the volumes")));
  }
  std::vector<std::string> hosts;
  hosts.reserve(copies.size());
  for (const VolumeCopy& copy : copies) hosts.push_back(copy.host);
  co_return Refused(absl::FailedPreconditionError(
      absl::StrCat(name, " is on ", absl::StrJoin(hosts, ", "), "; choose one with --host")));
}

Future<Done> UseVolumeCopy(const Context& context, std::string name, std::string host) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  const auto record = view.resources().volumes().find(name);
  if (record == view.resources().volumes().end()) {
    co_return Refused(absl::NotFoundError(absl::StrCat("no container has used a volume ", name,
                                                       "; `kvctl volume ls` lists the volumes")));
  }
  if (absl::Status status = CheckNotMoving(view, name); !status.ok()) co_return status;
  if (absl::Status status = CheckHasCopy(view, name, record->second.kind, host); !status.ok())
    co_return status;
  model::Volume next = record->second;
  if (next.host == host && !next.removed && !model::IsMissing(view, name, next)) co_return Done();
  next.host = host;
  next.generation = std::max(context.now(), next.generation + 1);
  next.adopted = false;
  next.copied = false;
  next.removed.reset();
  next.mirror = MirrorWithCopy(view, name, host);
  if (next.mirror && FindMirror(view, *next.mirror)->primary != host) {
    co_return Refused(absl::FailedPreconditionError(absl::StrCat(
        "that copy of ", name, " has moved to ", FindMirror(view, *next.mirror)->primary)));
  }
  const std::string& former = record->second.host;
  if (absl::Status status = CheckUsersCanFollow(view, name, former, host); !status.ok())
    co_return status;
  KEELSON_AWAIT_OK(ReplaceRecord(context, name, record->second, next));
  if (next.kind == model::DataKind::kHostPath && view.IsLive(host))
    KEELSON_AWAIT_OK(AwaitHostPath(context, name, next, former));
  co_return Done();
}

absl::Status VolumeInUseError(const VolumeCopy& copy) {
  // A completed one-off service keeps its container when its data moves.
  if (copy.state == VolumeCopy::State::kOutdated && !copy.users.empty()) {
    const model::ServiceId& user = *copy.users.begin();
    return Refused(absl::FailedPreconditionError(absl::StrCat(
        "the container of ", user.ToString(), " still mounts the outdated copy of ", copy.name,
        "; try again once that service has run on the valid copy, for example after ",
        "`kvctl restart -p ", user.app.str(), " ", user.name, "`")));
  }
  for (const model::ServiceId& user : copy.users) {
    if (!copy.record || user.app == copy.record->owner.app()) continue;
    return Refused(absl::FailedPreconditionError(absl::StrCat(
        user.ToString(), " uses ", copy.name, "; deploy ", user.app.str(), " without it first")));
  }
  return Refused(absl::FailedPreconditionError(
      absl::StrCat("a container uses ", copy.name, "; run `kvctl down` first")));
}

Future<RemoveVolumesResult> RemoveVolumes(const Context& context, std::vector<std::string> names,
                                          std::optional<std::string> host, Disposal disposal) {
  std::vector<VolumeCopy> copies;
  for (const std::string& name : names) {
    KEELSON_AWAIT_VALUE(copy, FindVolume(context, name, host));
    // The image may no longer declare an anonymous volume. The engine refuses one that is in use.
    if (!copy.users.empty() && !IsAnonymous(copy))
      co_return RemoveVolumesResult{.in_use = std::move(copy)};
    copies.push_back(std::move(copy));
  }
  KEELSON_AWAIT_OK(RemoveVolumeCopies(context, std::move(copies), disposal));
  co_return RemoveVolumesResult();
}

std::vector<VolumeCopy> VolumesOwnedBy(const model::ClusterView& view, const AppId& app,
                                       const model::ApplicationSpec& spec) {
  std::vector<VolumeCopy> owned = AllVolumes(view);
  std::erase_if(owned, [&](const VolumeCopy& copy) {
    if (copy.record && copy.record->owner.app() != app) return true;
    const auto named = spec.volumes.find(copy.name);
    if (named != spec.volumes.end()) return named->second.external;
    return !IsAnonymous(copy);
  });
  return owned;
}

Future<Done> RemoveVolumeCopies(const Context& context, std::vector<VolumeCopy> copies,
                                Disposal disposal) {
  if (!context.agents.ok()) co_return context.agents.status();
  absl::StatusOr<Done> result = Done();
  const auto note = [&result](const absl::Status& status) {
    // An unknown outcome matters more than a refusal.
    const bool is_unknown = client::OutcomeOf(result.status()) == client::Outcome::kUnknown;
    if (!status.ok() && !is_unknown) result = status;
  };
  std::vector<VolumeCopy> mirrored;
  std::vector<VolumeRemoval> unconfirmed;
  for (const VolumeCopy& copy : copies) {
    KEELSON_AWAIT_RESULT(removed, RemoveVolumeCopy(context, copy, disposal));
    const VolumeRemoval removal{copy.name, copy.host, removed.status(), removed.value_or(false)};
    note(removed.status());
    if (removed.ok() && IsValidInMirror(copy)) {
      mirrored.push_back(copy);
      unconfirmed.push_back(removal);
    } else {
      context.Report(removal);
    }
  }
  KEELSON_AWAIT_RESULT(
      confirmed, ConfirmRemovals(context, std::move(mirrored), std::move(unconfirmed), disposal));
  note(confirmed.status());
  co_return result;
}

}  // namespace keelson::control
