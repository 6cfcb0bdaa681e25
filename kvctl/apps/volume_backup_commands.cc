// volume backup, backups, restore, drill: the backups of an application's volumes.

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/json.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/data/project_data.h"
#include "cluster/control/volumes/backups.h"
#include "cluster/model/codec.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/display.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/session.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

using BackupKind = model::BackupRequest::Kind;

FlagSpec BackupFlag(const char* name, const char* value_name, const char* help) {
  return {.name = name, .kind = FlagSpec::Kind::kString, .value_name = value_name, .help = help};
}

model::BackupRequest BackupRequestOf(const Invocation& invocation, BackupKind kind) {
  const auto flag = [&](const char* name) {
    const std::string& value = invocation.flags().String(name);
    return value.empty() ? std::nullopt : std::optional(value);
  };
  model::BackupRequest request{.kind = kind};
  if (kind == BackupKind::kList || kind == BackupKind::kRestore) request.target = flag("target");
  if (kind == BackupKind::kRestore || kind == BackupKind::kDrill) {
    request.backup = flag("backup");
    request.host = flag("host");
  }
  if (kind == BackupKind::kRestore && flag("from")) request.from = model::AppId(*flag("from"));
  if (kind == BackupKind::kRestore && invocation.flags().Given("path")) {
    request.kind = BackupKind::kRestoreFile;
    request.path = invocation.flags().String("path");
  }
  request.volumes.insert(invocation.arguments().begin(), invocation.arguments().end());
  return request;
}

// The name of a volume is enough to select its application.
absl::StatusOr<model::AppId> BackupApplication(const Invocation& invocation,
                                               const model::ClusterView& view) {
  if (!SelectsProject(invocation.flags()) && !invocation.arguments().empty()) {
    const auto record = view.resources().volumes().find(invocation.arguments()[0]);
    if (record != view.resources().volumes().end()) return record->second.owner.app();
  }
  return ProjectName(invocation);
}

// The project says which volumes an application has that is not deployed.
absl::Status AddUndeployedProject(const Invocation& invocation, const model::ClusterView& view,
                                  const model::AppId& app, model::BackupRequest* request) {
  if (ActiveRelease(view, app) != nullptr) return absl::OkStatus();
  const auto project = LoadProject(invocation);
  if (absl::IsNotFound(project.status()) || (project.ok() && project->name != app.str()))
    return absl::OkStatus();
  auto package = project.ok() ? compose::Pack(*project, *compose::DiskFiles(invocation.in()))
                              : project.status();
  if (!package.ok()) return package.status();
  control::ChooseDataVolumes(view, &*package);
  request->application = package->application;
  return absl::OkStatus();
}

Answer BackupResultsTable(const model::AppId& app, const model::BackupRequest& request) {
  Answer answer{.columns = {"BACKUP", "AGE", "VOLUME", "HOST", "METHOD", "VOLUME SIZE", "RELEASE"}};
  if (request.kind == BackupKind::kBackup) answer.columns.emplace_back("PAUSE");
  JsonArray array;
  for (const auto& [volume, host, backup, paused, partial] : request.results) {
    const std::string name = model::BackupName(backup.time);
    const std::string method = model::Encode(backup.method).text;
    const bool has_pause = paused && backup.method != model::BackupMethod::kDump;
    answer.rows.push_back({partial ? name + " (partial)" : name, AgeOf(backup.time), volume, host,
                           method, HumanBytes(backup.bytes), std::to_string(backup.release)});
    if (request.kind == BackupKind::kBackup)
      answer.rows.back().push_back(has_pause ? absl::FormatDuration(absl::Milliseconds(*paused))
                                             : "-");
    absl::StrAppend(&answer.plain, name, " ", volume, "\n");
    JsonObject object;
    object.Text("backup", name)
        .Int("time", backup.time)
        .Text("volume", volume)
        .Text("host", host)
        .Text("method", method)
        .Int("bytes", backup.bytes)
        .Int("release", backup.release)
        .Text("snapshot", backup.snapshot);
    if (partial) object.Bool("partial", true);
    if (has_pause) object.Int("pause_ms", *paused);
    array.Raw(object.Done());
  }
  answer.json = JsonObject().Text("application", app.str()).Raw("backups", array.Done()).Done();
  return answer;
}

control::BackupProgress BackupStepPrinter(std::ostream& out) {
  return [&out, last = std::string(), printed = absl::Now()](const std::string& step,
                                                             int64_t bytes) mutable {
    if (step == last && (bytes == 0 || absl::Now() - printed < absl::Seconds(5))) return;
    out << step << (bytes > 0 ? ": " + HumanBytes(bytes) : "") << "\n";
    last = step;
    printed = absl::Now();
  };
}

template <BackupKind kKind>
ExitCode RunVolumeBackupRequest(Invocation& invocation) {
  model::BackupRequest request = BackupRequestOf(invocation, kKind);
  if (kKind == BackupKind::kRestore && request.volumes.empty() != invocation.flags().Bool("all"))
    return invocation.Misused("name the volumes to restore, or pass --all, but not both");
  if (request.path && (request.volumes.size() != 1 || request.host || request.from))
    return invocation.Misused("--path takes one volume, and neither --all, --host nor --from");
  Session session(invocation);
  const auto view = control::ReadCluster(session.context()).Get();
  if (!view.ok()) return invocation.Report(view.status());
  const auto app = BackupApplication(invocation, *view);
  const absl::Status loaded =
      app.ok() ? AddUndeployedProject(invocation, *view, *app, &request) : app.status();
  if (!loaded.ok()) return Misused(invocation, loaded);
  const auto finished = session.WaitInterruptibly(control::RunBackupRequest(
      session.context(), *app, request, BackupStepPrinter(invocation.err())));
  if (!finished) {
    invocation.err() << (kKind == BackupKind::kRestore
                             ? "cancelled, unless the switch had begun; see `kvctl ps`\n"
                             : "cancelled\n");
    return kUnknown;
  }
  if (!finished->ok()) return invocation.Report(finished->status());
  const model::BackupRequest& result = **finished;
  const absl::Status outcome = control::BackupOutcomeOf(result);
  if (outcome.ok() || !result.results.empty())
    invocation.writer().Show(BackupResultsTable(*app, result));
  for (const std::string& note : result.notes) invocation.err() << note << "\n";
  if (outcome.ok() && kKind == BackupKind::kDrill) invocation.err() << "the drill has passed\n";
  return outcome.ok() ? kOk : invocation.Report(outcome);
}

constexpr char kVolumeBackupHelp[] =
    R"(Backs up the named volumes, or all of the project. This backup pushes no earlier one out.
The compose file or `kvctl backup-target default` says where to, and how often without this command:

  x-backup:
    target: offsite        # see `kvctl backup-target add`
    schedule: daily        # or 6h, "30 2 * * *", manual
    keep: {daily: 7, weekly: 4}
    method: snapshot       # pauses the containers briefly; or stop

A volume may have its own `x-backup`, also with the commands `dump`, `load` and `check`.
)";
constexpr char kVolumeRestoreHelp[] =
    R"(Fetches the backup while the services run. Then it stops them, switches to the restored data, and
waits until they are ready. The former data then goes to the trash.
In a project's directory, this also works before the first `kvctl up`.
With --path, only that file returns, and no service stops. The former file stays beside it.
)";
constexpr char kVolumeDrillHelp[] =
    R"(Restores the backup on another host, starts the service on it without a network, and runs the `check`
command of the volume's `x-backup`. Exits with 0 if the check does. The application is not affected.
)";

Command VolumeBackupCommand(Command command) {
  command.flags = WithProjectFlags(std::move(command.flags));
  command.max_arguments = -1;
  command.default_output = OutputFormat::kTable;
  return command;
}

}  // namespace

std::vector<Command> VolumeBackupCommands() {
  const FlagSpec target =
      BackupFlag("target", "NAME", "backup target to read; the default is the application's");
  const FlagSpec backup =
      BackupFlag("backup", "NAME",
                 "backup to use, as `kvctl volume backups` lists it; the default is the newest");
  return {
      VolumeBackupCommand({.name = "volume backup",
                           .arguments = "[VOLUME...]",
                           .summary = "Back up the volumes of an application now",
                           .details = kVolumeBackupHelp,
                           .examples = "  kvctl volume backup\n  kvctl volume backup shop_rows\n",
                           .run = RunVolumeBackupRequest<BackupKind::kBackup>}),
      VolumeBackupCommand(
          {.name = "volume backups",
           .arguments = "[VOLUME...]",
           .summary = "List the backups of an application's volumes",
           .details =
               "Reads the target, so it also lists the backups of an application that is gone.\n",
           .examples = "  kvctl volume backups\n  kvctl volume backups -p shop --target offsite\n",
           .flags = {target},
           .run = RunVolumeBackupRequest<BackupKind::kList>}),
      VolumeBackupCommand(
          {.name = "volume restore",
           .arguments = "[VOLUME...]",
           .summary = "Replace the data of volumes by a backup",
           .details = kVolumeRestoreHelp,
           .examples = "  kvctl volume restore shop_rows\n"
                       "  kvctl volume restore shop_uploads --path 2026/invoice.pdf\n"
                       "  kvctl volume restore --all --backup 20260131-030000 --host h2\n"
                       "  kvctl volume restore --all -p staging --from shop\n",
           .flags = {{.name = "all",
                      .help = "restore all volumes except host paths and external ones",
                      .fallback = "false"},
                     backup,
                     target,
                     BackupFlag(
                         "host", "HOST",
                         "host for the data; the default is its present one, if that is usable"),
                     BackupFlag("path", "FILE",
                                "restore only this file, given from the root of the volume"),
                     BackupFlag("from", "APP", "use the backups of this other application")},
           .run = RunVolumeBackupRequest<BackupKind::kRestore>}),
      VolumeBackupCommand({.name = "volume drill",
                           .arguments = "[VOLUME...]",
                           .summary = "Check that a backup restores to a working service",
                           .details = kVolumeDrillHelp,
                           .examples = "  kvctl volume drill\n",
                           .flags = {backup, BackupFlag("host", "HOST", "host for the drill")},
                           .run = RunVolumeBackupRequest<BackupKind::kDrill>})};
}

}  // namespace keelson::kvctl
