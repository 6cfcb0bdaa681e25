// backup-target add, ls, test, rm, default, recovery-file: where backups go.
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/escape.h"
#include "base/json.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/model/codec.h"
#include "cluster/recovery/backup_plan.h"
#include "cluster/recovery/target_admin.h"
#include "cluster/status/problem.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/display.h"
#include "kvctl/apps/edge_output.h"
#include "kvctl/apps/session.h"
#include "kvctl/apps/target_flags.h"

namespace keelson::kvctl {
namespace {

void NoteAppendOnly(const Session& session, const std::string& name) {
  const auto view = control::ReadCluster(session.context()).Get();
  const auto* const target =
      view.ok() ? view->records().Find<model::BackupTarget>({name}) : nullptr;
  if (target == nullptr || !target->append_only) return;
  session.invocation().err() << name
                             << " is append-only, so `keep` removes nothing there. Remove old "
                                "backups with `restic forget`, from outside the cluster.\n";
}

ExitCode RunTargetAdd(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, target, ReadNewTarget(invocation));
  const Session session(invocation);
  invocation.err() << "Testing the target from every live host\n";
  const absl::Status added = recovery::AddTarget(session.context(), target);
  if (added.ok()) NoteAppendOnly(session, target.name);
  return ShowOutcome(
      invocation, added,
      absl::StrCat(
          "Target ", target.name,
          " stored. The managers can now read the whole store, in order to back it up.\n", "Keep ",
          target.recovery_file,
          " outside the cluster: nothing else opens the backups once the cluster is lost.\n",
          "To back up every application: kvctl backup-target default ", target.name));
}

std::string RetentionText(const model::Retention& keep) {
  std::vector<std::string> counts;
  const JsonValue json = model::Encode(keep);
  counts.reserve(json.members.size());
  for (const auto& [period, count] : json.members) counts.push_back(period + "=" + count.text);
  return absl::StrJoin(counts, ",");
}

ExitCode RunTargetLs(Invocation& invocation) {
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context()).Get());
  const auto* const setting = view.records().Find<model::BackupSetting>({});
  auto plans = recovery::PlanBackups(view);
  Answer answer{.columns = {"TARGET", "LOCATION", "DEFAULT", "STORE SAVED"}};
  JsonArray array;
  for (const auto& [key, target] : view.records().Of<model::BackupTarget>()) {
    const bool is_default = setting != nullptr && setting->target == key.name;
    const char* const unsaved = plans.contains(key.name) ? "never" : "not in use";
    const recovery::BackupPlan& plan = plans[key.name];
    answer.rows.push_back(
        {key.name, target.location + (target.append_only ? " (append-only)" : ""),
         is_default ? plan.schedule.ToString() + ", keep " + RetentionText(plan.keep) : "no",
         plan.last.saved ? AgeOf(*plan.last.saved) + " ago" : unsaved});
    absl::StrAppend(&answer.plain, key.name, "\n");
    JsonObject json;
    json.Text("target", key.name).Text("location", target.location).Bool("default", is_default);
    json.Bool("append_only", target.append_only);
    if (is_default) {
      json.Text("schedule", plan.schedule.ToString()).Raw("keep", model::EncodeText(plan.keep));
    }
    if (plan.last.saved) json.Int("store_saved", *plan.last.saved);
    array.Raw(json.SomeText("error", plan.last.error.value_or("")).Done());
  }
  answer.json = JsonObject().Raw("targets", array.Done()).Done();
  invocation.writer().Show(answer);
  for (const status::Problem& problem : status::ProblemsOf(view, session.context().now())) {
    if (problem.app || !problem.IsOfBackup()) continue;
    invocation.err() << "Warning: " << EscapeMessage(problem.cause) << ". " << problem.advice
                     << "\n";
  }
  session.WarnIfStale();
  return session.ListingExitCode();
}

ExitCode RunTargetTest(Invocation& invocation) {
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, results,
                  recovery::TestTarget(session.context(), invocation.arguments()[0]));
  Answer answer{.columns = {"HOST", "RESULT"}};
  JsonArray array;
  for (const auto& [host, result] : results) {
    answer.rows.push_back({host, result.error ? "failed" : "ok"});
    absl::StrAppend(&answer.plain, absl::StrJoin(answer.rows.back(), " "), "\n");
    array.Raw(JsonObject()
                  .Text("host", host)
                  .Bool("ok", !result.error)
                  .SomeText("error", result.error.value_or(""))
                  .Done());
  }
  answer.json = JsonObject().Raw("hosts", array.Done()).Done();
  invocation.writer().Show(answer);
  const absl::Status passed = targets::Evaluate(results);
  return passed.ok() ? kOk : invocation.Report(passed);
}

ExitCode RunTargetRm(Invocation& invocation) {
  const Session session(invocation);
  const std::string& name = invocation.arguments()[0];
  return ShowOutcome(
      invocation, recovery::RemoveTarget(session.context(), name),
      "Target " + name + " removed. Its backups stay, and the recovery file opens them.");
}

ExitCode RunTargetDefault(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, read, ReadBackupSetting(invocation.flags()));
  const std::optional<model::BackupSetting>& setting = read;
  const Session session(invocation);
  std::string message = "Only applications whose x-backup names a target are backed up now.";
  if (setting) {
    message =
        absl::StrCat("The store and all applications are backed up to ", setting->target, ": ",
                     setting->schedule.value_or(model::BackupSchedule::Daily()).ToString(),
                     ", keep ", RetentionText(setting->keep.value_or(model::kDefaultRetention)),
                     ".\nTo make a backup now: kvctl cluster backup");
  }
  if (setting) NoteAppendOnly(session, setting->target);
  return ShowOutcome(invocation, recovery::SetDefaultTarget(session.context(), setting), message);
}

ExitCode RunRecoveryFile(Invocation& invocation) {
  const std::string& path = invocation.arguments()[0];
  if (const absl::Status valid = CheckRecoveryPath(path); !valid.ok()) {
    return invocation.Misused(std::string(valid.message()));
  }
  const Session session(invocation);
  return ShowOutcome(invocation, recovery::SaveRecoveryFile(session.context(), path),
                     "Wrote " + path + ". Keep it outside the cluster.");
}

Command TargetAddCommand() {
  return {.name = "backup-target add",
          .arguments = "NAME LOCATION",
          .summary = "Add a place for backups, or change its credentials",
          .details = R"(LOCATION is one of:
  /mnt/backups                     a directory on storage that every host has mounted
  sftp:USER@HOST:PATH              with --ssh-key and --known-hosts
  sftp://USER@HOST:PORT//PATH      the same with a port
  s3:https://HOST/BUCKET[/PREFIX]  with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and, if the server
                                   needs it, AWS_DEFAULT_REGION in the environment
  rest:https://HOST[:PORT][/PATH]  with RESTIC_REST_USERNAME and RESTIC_REST_PASSWORD

A server that refuses to delete backups is recognized as append-only, and keeps all of them.
The target is stored only if every live host can write to it. Each needs the package restic.
Keelson chooses the passwords and writes them to the recovery file. Use one file for all targets.
This needs an admin. From then on, managers may read the whole store in order to save it.
)",
          .examples = R"(  kvctl backup-target add nas /mnt/backups --recovery-file recovery.json
  kvctl backup-target add cloud s3:https://s3.example.com/backups --recovery-file recovery.json
)",
          .flags = NewTargetFlags(),
          .min_arguments = 2,
          .max_arguments = 2,
          .run = RunTargetAdd};
}

Command TargetDefaultCommand() {
  return {
      .name = "backup-target default",
      .arguments = "[NAME]",
      .summary = "Back up the store and every application to a target",
      .details =
          R"(An application's x-backup overrides this setting. Each call replaces the whole setting.
The store is also saved after each deployment, together with the new release.
)",
      .examples = R"(  kvctl backup-target default nas
  kvctl backup-target default nas --schedule "30 2 * * *" --keep daily=14,monthly=12
  kvctl backup-target default --none
)",
      .flags = BackupSettingFlags(),
      .max_arguments = 1,
      .run = RunTargetDefault};
}

}  // namespace

std::vector<Command> TargetCommands() {
  return {TargetAddCommand(),
          TargetDefaultCommand(),
          {.name = "backup-target ls",
           .summary = "List the backup targets, with the age of the store's last backup",
           .details = "`kvctl volume backups` lists the backups of an application.\n",
           .examples = "  kvctl backup-target ls\n",
           .default_output = OutputFormat::kTable,
           .run = RunTargetLs},
          {.name = "backup-target test",
           .arguments = "NAME",
           .summary = "Check that every live host can write to a target",
           .details = "Each host saves a few bytes with restic. Run it after a host has joined.\n",
           .examples = "  kvctl backup-target test nas\n",
           .min_arguments = 1,
           .max_arguments = 1,
           .default_output = OutputFormat::kTable,
           .run = RunTargetTest},
          {.name = "backup-target rm",
           .arguments = "NAME",
           .summary = "Remove a target from the cluster, and keep its backups",
           .details = "Refuses a target that is the default, or that an application names.\n",
           .examples = "  kvctl backup-target rm nas\n",
           .min_arguments = 1,
           .max_arguments = 1,
           .run = RunTargetRm},
          {.name = "backup-target recovery-file",
           .arguments = "FILE",
           .summary = "Write the recovery file again",
           .details = "It holds the locations, credentials and passwords of all targets. This "
                      "needs an admin.\n",
           .examples = "  kvctl backup-target recovery-file recovery.json\n",
           .min_arguments = 1,
           .max_arguments = 1,
           .run = RunRecoveryFile}};
}

}  // namespace keelson::kvctl
