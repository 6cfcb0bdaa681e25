#include "cluster/model/backup_coverage.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/app_limits.h"
#include "cluster/model/inventory.h"

namespace keelson::model {
namespace {

template <typename T>
std::optional<T> EntryIfAny(const std::map<std::string, T>& map, const std::string& name) {
  const auto found = map.find(name);
  return found != map.end() ? std::optional(found->second) : std::nullopt;
}

// Adds the volumes of one slot, each with the rule that names it. Removes that rule from `unused`.
void CoverSlot(const ClusterView& view, const Allocation& allocation, const BackupSpec& spec,
               std::map<std::string, BackupRule>* unused, BackupCoverage* coverage) {
  const auto add = [&](const DataMount& data, std::string_view path) -> CoveredVolume& {
    const std::string target(WithoutTrailingSlash(path));
    CoveredVolume& volume = coverage->volumes[data.name];
    volume.data = data;
    volume.mounts.try_emplace(allocation.slot, target);
    if (allocation.slot.is_global()) volume.unsupported = "each host has its own copy";
    for (const std::string& name : {data.name, absl::StrCat(allocation.service(), ":", target)}) {
      if (!spec.volumes.contains(name)) continue;
      if (unused->erase(name) > 0 && volume.rule && *volume.rule != spec.volumes.at(name))
        coverage->errors.push_back(absl::StrCat(
            "x-backup names ", name, ", but another x-backup covers ", data.name, " too"));
      volume.rule = spec.volumes.at(name);
    }
    return volume;
  };
  for (const MountSpec& mount : allocation.spec->mounts) {
    const ServiceSpec alone{.mounts = {mount}, .ephemeral = allocation.spec->ephemeral};
    const std::vector<DataMount> data = DataOf(allocation.slot, alone, allocation.volumes);
    if (!data.empty()) {
      add(data.front(), mount.target);
    } else if (mount.type == MountType::kVolume) {
      add({.name = mount.source}, mount.target).unsupported = "it is shared storage";
    }
  }
  for (const DataMount& data : AllDataOf(view, allocation)) {
    if (!coverage->volumes.contains(data.name)) add(data, data.path);
  }
}

std::optional<BackupRule> EffectiveRule(const CoveredVolume& volume, const BackupSpec& spec,
                                        const BackupSetting* setting) {
  const BackupRule outer = spec.application.value_or(BackupRule{.enabled = setting != nullptr});
  BackupRule rule =
      volume.rule.value_or(BackupRule{.enabled = outer.enabled && !volume.data.ephemeral});
  if (!rule.enabled || volume.unsupported) return std::nullopt;
  const BackupSetting cluster = setting != nullptr ? *setting : BackupSetting();
  if (!rule.schedule) rule.schedule = outer.schedule ? outer.schedule : cluster.schedule;
  if (!rule.schedule) rule.schedule = BackupSchedule::Daily();
  if (!rule.keep) rule.keep = outer.keep.value_or(cluster.keep.value_or(kDefaultRetention));
  if (!rule.method) rule.method = outer.method.value_or(BackupMethod::kSnapshot);
  if (!rule.max_pause) rule.max_pause = outer.max_pause.value_or(absl::Seconds(30));
  return rule;
}

// A job leaves no record of a host path, so no backup can know which host has the data.
void ExcludeUntrackedPaths(const ClusterView& view, const Allocation& allocation,
                           BackupCoverage* coverage) {
  for (const DataMount& data : DataOf(allocation)) {
    if (data.kind == DataKind::kHostPath && !view.resources().volumes().contains(data.name))
      coverage->volumes[data.name].unsupported = "a host path that only jobs use is not tracked";
  }
}

// A release from `kvctl up` has the volumes of jobs in `spec.unmounted`. One from `kvctl run` lists
// those of its job like any others, but lacks the job's service. Removes their rules from `unused`.
std::map<std::string, BackupRule> RulesOfJobVolumes(const ApplicationSpec& application,
                                                    const BackupSpec& spec,
                                                    std::map<std::string, BackupRule>* unused) {
  std::map<std::string, BackupRule> rules = spec.unmounted;
  for (const auto& [name, volume] : application.volumes) {
    const bool is_local = volume.driver.empty() || volume.driver == "local";
    if (volume.external || !is_local || !volume.driver_opts.empty()) continue;
    if (const auto own = EntryIfAny(*unused, name)) {
      if (!own->service) unused->erase(name);
      rules.try_emplace(name, *own);
    } else if (spec.application && spec.application->enabled && !volume.ephemeral) {
      rules.try_emplace(name);
    }
  }
  return rules;
}

// Such a volume exists once a job has used it. Its owner stands for the slots that mount it.
void CoverJobVolumes(const ClusterView& view, const AppId& app,
                     const std::map<std::string, BackupRule>& rules, BackupCoverage* coverage) {
  for (const auto& [name, rule] : rules) {
    // A command needs a service that the release has.
    if (coverage->volumes.contains(name) || !rule.enabled || rule.service || !rule.load.empty())
      continue;
    const auto record = EntryIfAny(view.resources().volumes(), name);
    if (record && record->owner.app() == app && !record->owner.is_global() &&
        record->kind == DataKind::kNamedVolume)
      coverage->volumes[name] = {.data = {name}, .mounts = {{record->owner, ""}}, .rule = rule};
  }
}

void CoverServices(const ClusterView& view, const ApplicationSpec& application,
                   const BackupSpec& spec, BackupCoverage* coverage) {
  constexpr int64_t kMaxSlots = 10'000;
  const auto app = view.apps().find(application.name);
  const bool is_deployed = app != view.apps().end() && app->second.desired;
  std::map<std::string, BackupRule> unused = spec.volumes;
  for (const auto& [name, service] : application.services) {
    int64_t replicas = ReplicasOf(*service);
    if (is_deployed) replicas = EntryIfAny(app->second.desired->scale, name).value_or(replicas);
    Allocation allocation{.spec = service, .volumes = VolumesOf(*service, application)};
    for (int64_t number = 1; number <= std::clamp<int64_t>(replicas, 1, kMaxSlots); ++number) {
      allocation.slot = {{application.name, name}, IsGlobal(*service) ? SlotId::kGlobal : number};
      CoverSlot(view, allocation, spec, &unused, coverage);
    }
    if (replicas == 0) ExcludeUntrackedPaths(view, allocation, coverage);
  }
  CoverJobVolumes(view, application.name, RulesOfJobVolumes(application, spec, &unused), coverage);
  // The VOLUMEs of an image are known only once its container exists.
  const bool has_containers = is_deployed && app->second.application() == &application &&
                              app->second.status &&
                              app->second.status->good == app->second.desired->release;
  for (const auto& [name, rule] : unused) {
    if (has_containers) {
      coverage->errors.push_back(absl::StrCat("x-backup names ", name, ", which is not a volume"));
    } else {
      coverage->unmatched.insert(name);
    }
  }
}

// Looks only at the names that begin with the application's, so that it need not read all records.
void FindUnmounted(const ClusterView& view, const AppId& app, BackupCoverage* coverage) {
  const auto& records = view.resources().volumes();
  const std::string prefix = app.str() + "_";
  for (auto at = records.lower_bound(prefix); at != records.end() && at->first.starts_with(prefix);
       ++at) {
    const auto& [name, record] = *at;
    if (record.owner.app() == app && record.kind != DataKind::kAnonymousVolume && !record.removed &&
        !coverage->volumes.contains(name) && !absl::StrContains(name, ".before-"))
      coverage->unmounted.insert(name);
  }
}

}  // namespace

std::optional<VolumeBackup> CoveredVolume::LastGood() const {
  if (!newest || !record || (!record->copied && record->generation > newest->record.generation))
    return std::nullopt;
  return newest;
}

std::optional<Millis> CoveredVolume::Due() const {
  if (!rule || !record) return std::nullopt;
  if (!newest) return rule->schedule->NextAfter(record->generation);
  return rule->schedule->NextAfter(std::max(newest->time, record->copied ? 0 : record->generation));
}

BackupCoverage CoverageOf(const ClusterView& view, const ApplicationSpec& application) {
  if (const auto exceeded = ExceededLimit(view, application.name, application))
    return {.errors = {*exceeded}};
  const auto spec = BackupSpecOf(application);
  if (!spec.ok())
    return {.errors = {absl::StrCat("x-backup cannot be read: ", spec.status().message())}};
  const auto* const setting = view.records().Find<BackupSetting>({});
  const auto* status = view.records().Find<BackupStatus>({.scope = application.name.str()});
  BackupCoverage coverage{.target = spec->target, .drill = spec->drill};
  if (!coverage.target && setting != nullptr) coverage.target = setting->target;
  if (status != nullptr && status->target != coverage.target.value_or(status->target))
    status = nullptr;
  CoverServices(view, application, *spec, &coverage);
  FindUnmounted(view, application.name, &coverage);
  bool has_rules = false;
  for (auto& [name, volume] : coverage.volumes) {
    volume.record = EntryIfAny(view.resources().volumes(), name);
    if (volume.record && volume.record->removed) volume.record.reset();
    if (volume.record && volume.record->owner.app() != application.name)
      volume.unsupported = "it belongs to " + volume.record->owner.app().str();
    if (volume.unsupported && volume.rule && volume.rule->enabled)
      coverage.errors.push_back(absl::StrCat(name, " cannot be backed up: ", *volume.unsupported));
    volume.rule = EffectiveRule(volume, *spec, setting);
    has_rules |= volume.rule.has_value();
    if (status == nullptr) continue;
    volume.newest = EntryIfAny(status->newest, name);
    volume.failed = EntryIfAny(status->failed, name);
    volume.drill = EntryIfAny(status->drills, name);
  }
  if (has_rules && !coverage.target)
    coverage.errors.emplace_back(
        "x-backup names no target, and the cluster has no default; see `kvctl backup-target "
        "--help`");
  if (has_rules && status != nullptr) coverage.retention_error = status->retention_error;
  if (status != nullptr) coverage.loss = status->loss;
  return coverage;
}

BackupCoverage CoverageOf(const ClusterView& view, const AppId& app) {
  const Release* const release = ActiveRelease(view, app);
  if (release == nullptr) return {};
  // Users write releases, so the name in one is no proof of its application.
  if (release->application.name != app)
    return {.errors = {"the release names another application"}};
  return CoverageOf(view, release->application);
}

const Release* ActiveRelease(const ClusterView& view, const AppId& app) {
  const auto found = view.apps().find(app);
  if (found == view.apps().end() || !found->second.desired) return nullptr;
  const AppView& records = found->second;
  int64_t number = records.desired->release;
  if (records.status && records.status->step == RolloutStatus::Step::kRolledBack)
    number = records.status->good.value_or(number);
  const auto release = records.releases.find(number);
  return release != records.releases.end() ? &release->second : nullptr;
}

}  // namespace keelson::model
