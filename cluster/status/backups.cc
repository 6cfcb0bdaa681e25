// Failed and late backups of volumes and of the store.
#include "absl/strings/str_cat.h"
#include "cluster/model/backup_coverage.h"
#include "cluster/model/backup_target.h"
#include "cluster/status/sources.h"

namespace keelson::status {
namespace {

constexpr model::Millis kBackupLateAfter = 3'600'000;

// Adds the problems of one application's backups, or of the store's.
struct BackupReport {
  const std::optional<model::AppId> app;
  const model::Millis now;
  Problems& out;

  Problem& Add(Kind kind, const std::string& subject, const std::string& cause,
               const char* verb = "backup") const {
    const std::string command =
        app ? absl::StrCat("volume ", verb, " -p ", ShellWord(app->str())) : "cluster backup";
    return out.emplace_back(Problem{.kind = kind,
                                    .app = app,
                                    .subject = subject,
                                    .cause = cause,
                                    .advice = "Remove the cause, and run `kvctl " + command + "`.",
                                    .check = app ? InfoOf(kind).check : "cluster backups"});
  }

  void AddFailure(const char* verb, const std::string& object,
                  const std::optional<model::BackupAttempt>& attempt) const {
    if (!attempt || !attempt->error) return;
    const std::string subject = absl::StrCat(verb, " of ", object);
    Problem& problem = Add(Kind::kBackupFailed, subject,
                           absl::StrCat("the last ", subject, " failed: ", *attempt->error), verb);
    problem.occurrence = attempt->time;
    problem.why = *attempt->error;
  }

  bool IsLate(std::optional<model::Millis> due) const {
    return due && now > *due + kBackupLateAfter;
  }

  Problem& AddLate(const std::string& object,
                   const char* text = "is more than an hour late") const {
    return Add(Kind::kBackupLate, "backup of " + object,
               absl::StrCat("the backup of ", object, " ", text));
  }

  // The backup that found the loss has repaired it, so the warning can only expire.
  void AddLoss(const std::string& object, const std::optional<model::BackupAttempt>& loss) const {
    constexpr model::Millis kShownFor = int64_t{7} * 24 * 3'600'000;
    if (!loss || now >= loss->time + kShownFor) return;
    Problem& problem =
        Add(Kind::kBackupFailed, "earlier backups of " + object, loss->error.value_or(""));
    problem.advice =
        "If the target has lost files, find out what removes them. Later backups upload the data "
        "again.";
    problem.since = loss->time;
    problem.severity = Severity::kWarning;
    problem.what = "have lost data";
  }
};

void AddVolumeBackups(const model::BackupCoverage& coverage, const BackupReport& report) {
  const std::string& app = report.app->str();
  for (const std::string& error : coverage.errors) {
    Problem& problem = report.Add(Kind::kBackupFailed, "backup of application " + app, error);
    problem.advice = "Correct the compose file, and deploy again.";
    problem.alert_after = 60'000;  // The record of an image's volume follows its container.
  }
  if (coverage.retention_error) {
    report.Add(Kind::kBackupFailed, "retention of " + app,
               "old backups were not removed: " + *coverage.retention_error);
  }
  for (const auto& [name, volume] : coverage.volumes) {
    if (!volume.rule) continue;
    report.AddFailure("backup", name, volume.failed);
    const bool has_failed = volume.failed && volume.failed->error;
    if (!has_failed && volume.record && report.IsLate(volume.Due())) {
      Problem& problem = report.AddLate(name);
      problem.group = "backups on " + volume.record->host;
      // An old volume is late as soon as its backups are switched on.
      if (!volume.newest) problem.alert_after = kBackupLateAfter;
    }
    if (!volume.rule->check.empty()) report.AddFailure("drill", name, volume.drill);
  }
  report.AddLoss(app, coverage.loss);
}

// The store is saved to the default target, and to the `targets` of the applications.
void AddStoreBackups(const model::RecordTables& records, std::set<std::string> targets,
                     const BackupReport& report) {
  if (const auto* const state = records.Find<model::RecoveryState>({});
      state != nullptr && !state->complete) {
    Problem& problem =
        report.Add(Kind::kBackupLate, "backup of the store",
                   "the store is not backed up while the cluster's recovery is unfinished");
    problem.advice =
        "Repeat `kvctl cluster recover`, with --skip for the applications that you give up.";
    problem.alert_after = kBackupLateAfter;
    return;
  }
  model::BackupSchedule schedule = model::BackupSchedule::Daily();
  if (const auto* const setting = records.Find<model::BackupSetting>({})) {
    targets.insert(setting->target);
    schedule = setting->schedule.value_or(schedule);
  }
  for (const std::string& target : targets) {
    const std::string object = "the store to " + target;
    const auto* const last = records.Find<model::StoreBackupStatus>({target});
    if (last != nullptr && last->error) {
      report.AddFailure("backup", object, model::BackupAttempt{last->attempted, last->error});
    } else if (last == nullptr || !last->saved) {
      Problem& problem = report.AddLate(object, "has not been made yet");
      problem.advice = "Wait for the first backup, or run `kvctl cluster backup`.";
      problem.alert_after = kBackupLateAfter;
    } else if (report.IsLate(schedule.NextAfter(last->attempted))) {
      report.AddLate(object);
    }
    if (last != nullptr) report.AddLoss(object, last->loss);
  }
}

// CoverageOf is slow, and reports errors of a release even if nobody has asked for backups.
bool MayHaveBackups(const model::ClusterView& view, const model::AppId& app) {
  if (view.records().Find<model::BackupSetting>({}) != nullptr) return true;
  const model::Release* const release = ActiveRelease(view, app);
  const auto* const document =
      release != nullptr ? release->application.origin.object.get() : nullptr;
  return document != nullptr && document->Find("x-backup") != nullptr;
}

}  // namespace

void AddBackupProblems(const model::ClusterView& view, model::Millis now, Problems& out) {
  std::set<std::string> targets;
  for (const auto& [app, records] : view.apps()) {
    if (MayHaveBackups(view, app)) AddVolumeBackups(CoverageOf(view, app), {app, now, out});
    if (records.application() == nullptr) continue;
    const auto own =
        model::BackupSpecOf(*records.application()).value_or(model::BackupSpec()).target;
    if (own && view.records().Find<model::BackupTarget>({*own}) != nullptr) targets.insert(*own);
  }
  AddStoreBackups(view.records(), std::move(targets), {std::nullopt, now, out});
}

}  // namespace keelson::status
