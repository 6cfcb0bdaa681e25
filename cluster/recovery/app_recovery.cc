#include "cluster/recovery/app_recovery.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/try.h"
#include "cluster/backup/volume_drivers.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/deploy/deploy.h"
#include "cluster/control/images/image_delivery.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/control/waits/rollout_wait.h"
#include "cluster/model/keys.h"
#include "cluster/model/move.h"
#include "cluster/recovery/full_backup.h"
#include "cluster/recovery/release_import.h"

namespace keelson::recovery {
namespace {

absl::StatusOr<model::Release> ReadSavedRelease(const Source& source) {
  std::string text;
  const auto append = [&text](std::string_view part) {
    text.append(part);
    return absl::OkStatus();
  };
  const absl::Status read =
      restic::Repository(source.access).Dump(source.snapshot.id, "release.json", append);
  return read.ok() ? model::ReadRelease(text) : read;
}

// Keeps scaling and stops, and drops the requests that were meant for the lost cluster.
model::DesiredState DesiredFor(model::DesiredState saved, const model::Release& release) {
  saved.release = release.number;
  saved.paused = false;
  saved.moves.clear();
  saved.new_volumes.clear();
  saved.new_volumes_at = 0;
  return saved;
}

absl::Status StoreStopped(const control::Context& context, api::HostClient& agents,
                          const RecoveryRequest& request, const AppPlan& plan) {
  request.report(plan.app().str() + ": restoring its files, secrets and images");
  return WithFilesOf(plan.source, [&](const std::string& directory) {
    KEELSON_TRY_VALUE(release, ImportRelease(context, agents, directory,
                                             request.targets.at(plan.source.target).recovery_key));
    model::DesiredState desired = plan.desired;
    desired.stopped = true;
    client::Txn txn;
    txn.If(client::Compare::Version(model::DesiredStateKey(plan.app())).Equals(0))
        .Then(client::Op::Put(model::ReleaseKey(plan.app(), release.number), ToJson(release)))
        .Then(client::Op::Put(model::DesiredStateKey(plan.app()), ToJson(desired)));
    return context.client.kv().Commit(txn).status();
  });
}

bool HasData(const model::ClusterView& view, const std::string& volume) {
  const auto record = view.resources().volumes().find(volume);
  return record != view.resources().volumes().end() && !IsLost(record->second) &&
         !record->second.removed;
}

// Returns a view in which no restore is in progress. That of an interrupted run may still be.
absl::StatusOr<model::ClusterView> AwaitRestores(const control::Context& context,
                                                 const AppPlan& plan) {
  const auto is_restore = [&plan](const auto& entry) {
    return entry.first.scope == plan.app().str() &&
           entry.second.state <= model::BackupRequest::State::kRunning;
  };
  const auto idle = [&](const model::ClusterView& view) {
    const auto moves = [&view](const auto& volume) { return !!FindMoveOf(view, volume.first); };
    return status::ReachedIf(
        absl::c_none_of(view.records().Of<model::BackupRequest>(), is_restore) &&
        absl::c_none_of(plan.volumes.restored, moves));
  };
  control::ClusterWatch watch(context, plan.app());
  KEELSON_TRY(watch.WaitFor(idle).Get().status());
  return watch.view();
}

// Volumes that were on one host come back to one host, also from backups of different times.
model::BackupRequest RestoreOf(const VolumeSource& first, const AppPlan& plan,
                               const model::ClusterView& view) {
  model::BackupRequest restore{.kind = model::BackupRequest::Kind::kRestore,
                               .target = first.target,
                               .backup = model::BackupName(first.backup.time)};
  for (const auto& [name, source] : plan.volumes.restored) {
    if (source.backup.record.host != first.backup.record.host) continue;
    if (HasData(view, name)) {
      restore.host = view.resources().volumes().at(name).host;
    } else if (source.target == first.target && source.backup.time == first.backup.time) {
      restore.volumes.insert(name);
    }
  }
  return restore;
}

absl::Status RestoreData(const control::Context& context, const RecoveryRequest& request,
                         const AppPlan& plan) {
  for (const auto& [name, source] : plan.volumes.restored) {
    KEELSON_TRY_VALUE(view, AwaitRestores(context, plan));
    if (HasData(view, name)) continue;
    KEELSON_TRY(RunReported(context, plan.app(), RestoreOf(source, plan, view), request.report));
  }
  return absl::OkStatus();
}

absl::Status AllowEmptyVolumes(const control::Context& context, const AppPlan& plan,
                               const model::ClusterView& view) {
  for (const std::string& name : plan.volumes.empty) {
    const std::string key = model::VolumeKey(name);
    client::Txn txn;
    txn.If(client::Compare::ModRevision(key).IsLessThan(view.revision() + 1))
        .Then(client::Op::Delete(client::KeyRange::Key(key)));
    if (HasData(view, name)) continue;
    KEELSON_TRY(context.client.kv().Commit(txn).status());
  }
  return absl::OkStatus();
}

absl::Status CheckDrivers(const AppPlan& plan) {
  for (const auto& [name, source] : plan.volumes.restored) {
    const auto obstacle = backup::DriverObstacleOf(plan.release.application, name);
    if (!obstacle) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "a recovery needs --new-volume ", name, ", because it cannot restore it: ", *obstacle));
  }
  return absl::OkStatus();
}

absl::Status StartApplication(const control::Context& context, const AppPlan& plan) {
  KEELSON_TRY_VALUE(view, control::ReadCluster(context).Get());
  std::set<std::string> lacking = plan.volumes.lacking;
  std::erase_if(lacking, [&view](const std::string& name) { return HasData(view, name); });
  if (!lacking.empty() || plan.desired.stopped) return CheckNoneLacks(lacking);
  const model::Release* const release = control::DesiredRelease(view, plan.app());
  if (release == nullptr) return control::NoSuchApplication(plan.app());
  const absl::Status valid = control::CheckRelease(view, release->application, plan.desired.scale);
  if (!valid.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("it is restored, but stays stopped: ", valid.message()));
  }
  KEELSON_TRY(control::DeliverImages(context, view, plan.app(), release->application,
                                     control::Delivery::kAll)
                  .Get()
                  .status());
  const auto start = [](model::DesiredState& desired, const auto&) {
    desired.stopped = false;
    ++desired.attempt;
  };
  return control::EditDesiredState(context, plan.app(), start).Get().status();
}

}  // namespace

absl::StatusOr<AppPlan> PlanApplication(const RecoveryRequest& request,
                                        const model::ClusterView& saved,
                                        const std::vector<Source>& sources,
                                        const model::AppId& app) {
  const model::AppView& records = saved.apps().at(app);
  if (!records.desired || !records.unreadable.empty()) {
    return absl::DataLossError("this version cannot read its records; upgrade kvctl");
  }
  KEELSON_TRY_VALUE(volumes, FindVolumes(request.targets, app, request.at, request.report));
  const Source* const source = ChooseRelease(saved, app, sources, volumes);
  if (source == nullptr) {
    return absl::NotFoundError("no target has its release; pass --skip " + app.str() +
                               ", and deploy it with `kvctl up`");
  }
  KEELSON_TRY_VALUE(release, ReadSavedRelease(*source));
  if (release.application.name != app) return absl::DataLossError("its release has another name");
  AppPlan plan{*source, release, DesiredFor(*records.desired, release),
               PlanVolumes(saved, release.application, volumes, request.new_volumes)};
  const auto report = [&](const auto&... words) {
    request.report(absl::StrCat(app.str(), ": ", words...));
  };
  report("release ", release.number, " of ", TimeText(release.at));
  if (release.number != records.desired->release) {
    report("release ", records.desired->release, " was the last; `kvctl up` deploys it again");
  }
  for (const auto& [name, volume] : plan.volumes.restored) {
    report(name, " as of ", TimeText(volume.backup.time), ", from ", volume.target);
  }
  for (const std::string& name : plan.volumes.empty) report(name, " starts empty");
  for (const std::string& caveat : CaveatsOf(saved, release.application, plan.volumes))
    report("warning: ", caveat);
  // A real run first stores the application, so that a user can repair it.
  if (request.dry_run) KEELSON_TRY(CheckDrivers(plan));
  return plan;
}

absl::Status CheckNoneLacks(const std::set<std::string>& lacking) {
  if (lacking.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "it stays stopped, because there is no backup of ", absl::StrJoin(lacking, ", "),
      "; to start with empty data, pass --new-volume ", absl::StrJoin(lacking, " --new-volume ")));
}

absl::Status MarkLost(const client::Kv& kv, const std::string& name, const model::Volume& saved) {
  client::Txn txn;
  txn.If(client::Compare::Version(model::VolumeKey(name)).Equals(0))
      .Then(client::Op::Put(model::VolumeKey(name), ToJson(AsLost(saved))));
  return kv.Commit(txn).status();
}

absl::Status RecoverApplication(const control::Context& context, api::HostClient& agents,
                                const RecoveryRequest& request, const AppPlan& plan) {
  KEELSON_TRY_VALUE(view, control::ReadCluster(context).Get());
  const model::Release* const present = control::DesiredRelease(view, plan.app());
  if (present != nullptr && present->at != plan.release.at) {
    request.report(plan.app().str() + ": it has been deployed meanwhile, and stays as it is");
    return absl::OkStatus();
  }
  absl::Status status;
  for (const auto& [name, record] : plan.volumes.lost) {
    if (status.ok()) status = MarkLost(context.client.kv(), name, record);
  }
  if (status.ok() && present == nullptr) status = StoreStopped(context, agents, request, plan);
  if (status.ok()) status = AllowEmptyVolumes(context, plan, view);
  if (status.ok()) status = RestoreData(context, request, plan);
  return status.ok() ? StartApplication(context, plan) : status;
}

absl::Status AwaitApplication(const control::Context& context, const model::AppId& app) {
  const auto retry = [](model::DesiredState& desired, const control::StoredApplication& stored) {
    using Step = model::RolloutStatus::Step;
    // A new attempt also makes the scheduler measure again an application that was ready.
    if (stored.status.step == Step::kFailed || stored.status.step == Step::kReady)
      ++desired.attempt;
  };
  KEELSON_TRY_VALUE(rollout, control::EditDesiredState(context, app, retry).Get());
  KEELSON_TRY_VALUE(result, control::WaitForDeployment(context, rollout).Get());
  if (result.Verdict().ok()) return absl::OkStatus();
  return absl::AbortedError(absl::StrCat("it is not ready: ", result.Verdict().message(),
                                         "; see `kvctl ps -p ", app.str(), "`"));
}

}  // namespace keelson::recovery
