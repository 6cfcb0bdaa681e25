#include "cluster/recovery/full_backup.h"

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/recovery/app_plan.h"
#include "cluster/recovery/target_admin.h"

namespace keelson::recovery {

absl::Status RunReported(const control::Context& context, const model::AppId& app,
                         const model::BackupRequest& request, const Reporter& report) {
  std::string last;
  model::Millis next = 0;
  const auto progress = [&](const std::string& step, int64_t bytes) {
    if (step == last && (bytes == 0 || context.now() < next)) return;
    report(absl::StrCat(app.str(), ": ", step,
                        step == last ? absl::StrCat(", ", bytes >> 20, " MiB") : ""));
    last = step;
    next = context.now() + 5000;
  };
  KEELSON_TRY_VALUE(finished, control::RunBackupRequest(context, app, request, progress).Get());
  for (const std::string& note : finished.notes) {
    if (note.starts_with("warning: ")) report(absl::StrCat(app.str(), ": ", note));
  }
  return control::BackupOutcomeOf(finished);
}

absl::StatusOr<RecoveryResult> BackUpEverything(const control::Context& context,
                                                const Reporter& report) {
  KEELSON_TRY_VALUE(view, control::ReadCluster(context).Get());
  RecoveryResult result;
  for (const auto& [app, records] : view.apps()) {
    if (!records.desired) continue;
    const model::BackupCoverage coverage = CoverageOf(view, app);
    if (!coverage.errors.empty()) result[app] = absl::FailedPreconditionError(coverage.errors[0]);
    if (!coverage.target) {
      report("warning: " + app.str() + " has no target, and is not backed up");
      continue;
    }
    model::BackupRequest request;
    for (const auto& [name, volume] : coverage.volumes) {
      if (volume.rule && volume.record) {
        request.volumes.insert(name);
      } else if (!volume.data.ephemeral) {
        report(absl::StrCat("warning: ", name, " is not backed up with ", app.str(), ": ",
                            volume.unsupported.value_or(volume.rule ? "no container has used it"
                                                                    : "no rule covers it")));
      }
    }
    for (const std::string& name : coverage.unmounted) {
      report(absl::StrCat("warning: ", name, " is not backed up with ", app.str(), ": ",
                          model::BackupCoverage::kUnmounted));
    }
    absl::Status& status = result[app];
    if (!request.volumes.empty()) {
      status.Update(RunReported(context, app, request, report));
    } else if (SettledRelease(records) == nullptr) {
      status.Update(absl::FailedPreconditionError("its first rollout has not ended"));
    }
  }
  for (const auto& [name, app] : VolumesOfRemovedApplications(view))
    report(absl::StrCat("warning: ", name, " is not backed up, because ", app.str(), " is down"));
  report("backing up the releases and the store");
  const absl::Status saved = BackUpStore(context);
  if (saved.ok()) return result;
  for (const auto& [app, status] : result) {
    if (!status.ok()) report(absl::StrCat(app.str(), ": ", status.message()));
  }
  return saved;
}

}  // namespace keelson::recovery
