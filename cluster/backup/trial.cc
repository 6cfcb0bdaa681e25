#include "cluster/backup/trial.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/model/codec.h"
#include "cluster/model/confinement.h"
#include "cluster/model/slot_hostname.h"

namespace keelson::backup {
namespace {

using model::MountSpec;
using model::MountType;

std::vector<MountSpec> TrialMounts(const model::ServiceSpec& spec, const model::SlotId& slot,
                                   const RestoredVolumes& volumes, const FetchedPaths& paths) {
  std::vector<MountSpec> mounts;
  const auto add = [&](const RestoredVolume& volume, const MountSpec& like) {
    const std::string& subpath = like.content ? like.content->subpath : like.volume.subpath;
    mounts.push_back(
        {.type = MountType::kBind,
         .source = paths.at(volume.backup.snapshot) + (subpath.empty() ? "" : "/" + subpath),
         .target = like.target,
         .read_only = like.read_only,
         .bind = {.selinux = "z"}});
  };
  for (const MountSpec& mount : spec.mounts) {
    const std::vector<model::DataMount> data = model::DataOf(slot, {.mounts = {mount}}, {});
    const bool reaches_host =
        mount.type == MountType::kBind && (!mount.read_only || model::IsSocketPath(mount.source));
    if (data.empty() && !reaches_host) mounts.push_back(mount);
    if (!data.empty() && volumes.contains(data[0].name)) add(volumes.at(data[0].name), mount);
  }
  for (const auto& [name, volume] : volumes) {
    const auto target = volume.into.mounts.find(slot);
    if (target != volume.into.mounts.end() && ImageVolumeOf(slot, spec, target->second))
      add(volume, {.target = target->second});
  }
  return mounts;
}

const model::Task* FindTrialTask(const model::ClusterView& view, const model::ServiceId& job) {
  for (const auto* const entry : view.TasksOf(job.app)) {
    if (entry->second.slot() != nullptr && entry->second.slot()->service == job)
      return &entry->second;
  }
  return nullptr;
}

absl::Status NotPlacedError(const model::ClusterView& view, const model::ServiceId& job) {
  std::string cause = "it has not started in time";
  if (const auto app = view.apps().find(job.app); app != view.apps().end() && app->second.status) {
    for (const model::Waiting& waiting : app->second.status->waiting) {
      if (waiting.service == job.name) cause = waiting.reason;
    }
  }
  return absl::FailedPreconditionError(absl::StrCat(job.name, ": ", cause));
}

// Yields the container once it has started, even if it has exited since.
Future<std::string> AwaitTrial(Run& run, model::ServiceId job) {
  const client::EventLoop loop(run.leader().client);
  const auto began = loop.Now();
  while (true) {
    KEELSON_AWAIT_OK(run.Poll());
    const model::Task* const task = FindTrialTask(run.view(), job);
    // A host may have to pull the image.
    if (loop.Now() - began > absl::Minutes(task != nullptr ? 30 : 1))
      co_return NotPlacedError(run.view(), job);
    if (task == nullptr || !task->status) continue;
    const model::TaskStatus& status = *task->status;
    const bool has_ended =
        status.phase == model::Phase::kFailed || status.phase == model::Phase::kComplete;
    if (!status.container.empty() && (status.running || has_ended)) co_return status.container;
    if (status.failing() || (has_ended && !status.refused()))
      co_return absl::FailedPreconditionError(absl::StrCat(job.name, ": ", status.message));
  }
}

// A confined application may otherwise mount no path of the host.
Future<Done> AllowTrialPaths(Run& run, const std::string& host, const FetchedPaths& fetched) {
  model::TrialPaths record;
  for (const auto& [snapshot, path] : fetched) record.paths.insert(path);
  return run.PutOnLease(model::KeyFor<model::TrialPaths>({run.app().str(), host}),
                        model::EncodeText(record));
}

Future<Done> Try(Run& run, std::string host, model::SlotId slot, model::Job job,
                 model::BackupOrder order) {
  model::ServiceId id = slot.service;
  absl::StrAppend(&id.name, "-trial-", absl::BytesToHexString(run.leader().work.RandomBytes(4)));
  KEELSON_AWAIT(run.Report(
      absl::StrCat("running ", slot.service.name, " on the restored data, without a network")));
  KEELSON_AWAIT_OK(run.PutOnLease(model::JobKey(id), model::ToJson(job)));
  KEELSON_AWAIT_VALUE(container, AwaitTrial(run, id));
  order.kind = model::BackupOrder::Kind::kTry;
  order.container = container;
  KEELSON_AWAIT_OK(run.Order(host, std::move(order)));
  KEELSON_AWAIT_OK(run.Delete(model::JobKey(id)));
  co_return Done();
}

std::string TrialHostname(const model::ServiceSpec& service, const model::SlotId& slot,
                          const RestoredVolumes& volumes) {
  if (!service.hostname.empty()) return service.hostname;
  for (const auto& [name, volume] : volumes) {
    model::StringMap hostnames = HostnamesFor(slot.app(), volume.backup.record);
    if (const auto& record = volume.into.record)
      hostnames.insert(record->hostnames.begin(), record->hostnames.end());
    if (hostnames.contains(slot.ToString())) return hostnames.at(slot.ToString());
  }
  return DefaultHostname(slot);
}

}  // namespace

model::Job TrialJob(const model::ApplicationSpec& application, const model::SlotId& slot,
                    const std::string& host, const RestoredVolumes& volumes,
                    const FetchedPaths& paths) {
  const model::ServiceSpec& service = *application.services.at(slot.service.name);
  model::ServiceSpec spec{.image = service.image,
                          .pinned = service.pinned,
                          .image_platforms = service.image_platforms,
                          .platform = service.platform,
                          .hostname = TrialHostname(service, slot, volumes),
                          .process = service.process,
                          .security = {.cap_add = service.security.cap_add,
                                       .cap_drop = service.security.cap_drop,
                                       .security_opt = service.security.security_opt,
                                       .group_add = service.security.group_add,
                                       .userns_mode = service.security.userns_mode,
                                       .runtime = service.security.runtime},
                          .limits = service.limits,
                          .healthcheck = service.healthcheck,
                          .mounts = TrialMounts(service, slot, volumes, paths),
                          .network_mode = {model::NamespaceMode::Kind::kOther, "none"},
                          .ephemeral = true,
                          .tolerations = service.tolerations};
  spec.deploy.placement.constraints = {"node.hostname == " + host};
  return {.spec = std::move(spec)};
}

std::optional<model::SlotId> CommandSlotOf(const model::CoveredVolume& volume) {
  for (const auto& [slot, target] : volume.mounts) {
    if (volume.rule && slot.service.name == volume.rule->service) return slot;
  }
  return std::nullopt;
}

Future<FetchedPaths> Fetch(Run& run, std::string host, RestoredVolumes volumes, Checks checks) {
  model::BackupOrder order{.kind = model::BackupOrder::Kind::kFetch};
  // A check gets a new container after the loads, and so sees only what has reached the volumes.
  enum class Stage { kLoad, kCheck };
  std::map<std::pair<Stage, model::SlotId>, model::BackupOrder> trials;
  std::vector<std::string> names;
  for (const auto& [name, volume] : volumes) {
    model::OrderedVolume ordered{volume.backup, *volume.into.rule};
    const bool is_dump = volume.backup.method == model::BackupMethod::kDump;
    if (!is_dump) ordered.rule.load.clear();
    if (checks == Checks::kSkip) ordered.rule.check.clear();
    order.volumes.push_back(ordered);
    names.push_back(
        absl::StrCat(volume.backup.volume, " of ", model::BackupName(volume.backup.time)));
    if (!is_dump && ordered.rule.check.empty()) continue;
    const auto slot = CommandSlotOf(volume.into);
    if (!slot || (is_dump && ordered.rule.load.empty()))
      co_return absl::FailedPreconditionError(
          absl::StrCat("the `x-backup` of ", name, " lacks the service or the `load` command"));
    if (is_dump)
      trials[{Stage::kLoad, *slot}].volumes.push_back({volume.backup, {.load = ordered.rule.load}});
    ordered.rule.load.clear();
    if (!ordered.rule.check.empty()) trials[{Stage::kCheck, *slot}].volumes.push_back(ordered);
  }
  KEELSON_AWAIT(run.Report(absl::StrCat("fetching ", absl::StrJoin(names, ", "), " on ", host)));
  KEELSON_AWAIT_VALUE(report, run.Order(host, std::move(order)));
  for (const auto& [name, volume] : volumes) {
    if (!report.paths.contains(volume.backup.snapshot))
      co_return absl::InternalError(absl::StrCat(host, " has not fetched ", name));
  }
  if (!trials.empty()) KEELSON_AWAIT_OK(AllowTrialPaths(run, host, report.paths));
  for (const auto& trial : trials) {
    const model::SlotId& slot = trial.first.second;
    const model::Job job = TrialJob(*run.application(), slot, host, volumes, report.paths);
    KEELSON_AWAIT_OK(Try(run, host, slot, job, trial.second));
  }
  co_return report.paths;
}

}  // namespace keelson::backup
