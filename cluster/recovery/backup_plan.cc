#include "cluster/recovery/backup_plan.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/sha256.h"
#include "cluster/model/backup_records.h"
#include "cluster/recovery/sealed_records.h"

namespace keelson::recovery {
namespace {

constexpr model::Millis kMinute = 60'000;

void AddReleases(const model::ClusterView& view, const model::AppId& name, BackupPlan* plan) {
  const model::AppView& app = view.apps().at(name);
  if (const model::Release* const settled = SettledRelease(app)) {
    plan->releases.insert({name, settled->number, settled->at});
  }
  const auto* const status = view.records().Find<model::BackupStatus>({.scope = name.str()});
  if (status == nullptr) return;
  for (const auto& [volume, backup] : status->newest) {
    const auto release = app.releases.find(backup.release);
    if (release != app.releases.end()) {
      plan->releases.insert({name, backup.release, release->second.at});
    }
  }
}

}  // namespace

restic::Tags ReleaseId::ToTags() const {
  return {{"kind", "release"},
          {"app", app.str()},
          {"release", absl::StrCat(number)},
          {"deployed", absl::StrCat(at)}};
}

std::optional<ReleaseId> ReleaseId::Of(const restic::Snapshot& snapshot) {
  restic::Tags tags = snapshot.tags;
  ReleaseId id{model::AppId(tags["app"])};
  if (tags["kind"] != "release" || !absl::SimpleAtoi(tags["release"], &id.number) ||
      !absl::SimpleAtoi(tags["deployed"], &id.at)) {
    return std::nullopt;
  }
  return id;
}

std::string BackupPlan::HashOfReleases() const {
  Sha256 hash;
  for (const ReleaseId& id : releases) {
    hash.Add(absl::StrCat(id.app.str(), "/", id.number, "/", id.at, "\n"));
  }
  for (const std::string& name : secrets) hash.Add(name);
  return absl::BytesToHexString(hash.Finish()).substr(0, 16);
}

bool BackupPlan::IsDue(model::Millis now) const {
  // An attempt that lies far in the future was made by a leader with a wrong clock.
  if (request != last.request || last.attempted > now + 60 * kMinute) return true;
  if (HashOfReleases() != last.releases && now >= last.attempted + kMinute / 6) return true;
  if (last.error &&
      now >= last.attempted + (kMinute << std::clamp<int64_t>(last.failures - 1, 0, 6)))
    return true;
  const auto next = schedule.NextAfter(last.attempted);
  return next && now >= *next;
}

bool BackupPlan::FollowsOnlyDeployment(model::Millis now) const {
  const auto next = schedule.NextAfter(last.attempted);
  return last.saved && !last.error && request == last.request && (!next || now < *next);
}

model::StoreBackupStatus BackupPlan::After(model::Millis start, model::Millis end, bool has_store,
                                           const absl::Status& result,
                                           const absl::Status& loss) const {
  model::StoreBackupStatus status{.saved = has_store ? start : last.saved,
                                  .releases = HashOfReleases(),
                                  .failures = result.ok() ? 0 : last.failures + 1,
                                  .attempted = end,
                                  .request = request,
                                  .loss = last.loss};
  if (!loss.ok()) status.loss = {.time = start, .error = std::string(loss.message())};
  if (!result.ok()) status.error = std::string(result.message());
  return status;
}

const model::Release* SettledRelease(const model::AppView& app) {
  if (!app.desired || !app.status) return nullptr;
  if (!app.status->good && app.status->step == model::RolloutStatus::Step::kRolling) return nullptr;
  const auto found = app.releases.find(app.status->good.value_or(app.desired->release));
  return found != app.releases.end() ? &found->second : nullptr;
}

std::map<std::string, BackupPlan> PlanBackups(const model::ClusterView& view) {
  const model::RecordTables& records = view.records();
  std::map<std::string, BackupPlan> plans;
  if (records.Of<model::BackupTarget>().empty()) return plans;
  const auto* const setting = records.Find<model::BackupSetting>({});
  if (setting != nullptr) plans.try_emplace(setting->target);
  for (const auto& [name, app] : view.apps()) {
    if (app.application() == nullptr) continue;
    if (setting != nullptr) AddReleases(view, name, &plans[setting->target]);
    const auto own = model::BackupSpecOf(*app.application()).value_or(model::BackupSpec()).target;
    if (own && records.Find<model::BackupTarget>({*own})) AddReleases(view, name, &plans[*own]);
  }
  std::set<std::string> secrets;
  ForEachSealedRecord(view,
                      [&secrets](const auto&, const auto&, auto&, model::SealedValue& secret) {
                        secrets.insert(secret.name);
                      });
  for (auto& [target, plan] : plans) {
    plan.secrets = secrets;
    if (setting != nullptr) {
      plan.schedule = setting->schedule.value_or(plan.schedule);
      plan.keep = setting->keep.value_or(plan.keep);
    }
    if (const auto* request = records.Find<model::StoreBackupRequest>({}))
      plan.request = request->id;
    if (const auto* status = records.Find<model::StoreBackupStatus>({target})) plan.last = *status;
  }
  return plans;
}

absl::Status CheckNoRecovery(const model::ClusterView& view) {
  const auto* const state = view.records().Find<model::RecoveryState>({});
  if (state == nullptr || state->complete) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the store is not backed up while the cluster's recovery is unfinished; run `kvctl cluster "
      "recover` again, with --skip for the applications that you give up");
}

}  // namespace keelson::recovery
