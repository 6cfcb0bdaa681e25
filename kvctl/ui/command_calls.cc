// Runs commands for the pages, so that the console and kvctl always say and do the same.
#include <span>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/control/application_store.h"
#include "cluster/model/backup_coverage.h"
#include "kvctl/apps/commands.h"
#include "kvctl/services/commands.h"
#include "kvctl/ui/call.h"
#include "kvctl/ui/captured_run.h"

namespace keelson::kvctl::ui {
namespace {

// None of these changes anything, or reads a file of the user.
constexpr std::string_view kListings[] = {
    "doctor",           "ls",   "ps",         "why",     "volume ls",  "volume moves",
    "backup-target ls", "jobs", "ingress ls", "cert ls", "service ls", "service inspect",
    "zk stat"};

constexpr std::string_view kActions[] = {"volume backup", "volume backups", "volume restore",
                                         "volume undelete", "jobs run"};

absl::StatusOr<Command> CommandNamedIn(const Call& call,
                                       std::span<const std::string_view> allowed) {
  const std::string name = call.arguments().TextOf("command");
  for (const auto family : {DoctorCommands, PsCommands, WhyCommands, VolumeCommands,
                            VolumeBackupCommands, MoveCommands, TargetCommands, JobsCommands,
                            IngressCommands, CertCommands, ServiceCommands, ZooKeeperCommands}) {
    for (Command& command : family()) {
      if (command.name == name && absl::c_linear_search(allowed, name)) return std::move(command);
    }
  }
  return absl::InvalidArgumentError("the console does not run this command");
}

// The parser refuses a flag that the command does not have.
absl::StatusOr<ParsedFlags> FlagsFor(const Command& command, const Call& call) {
  const JsonValue& given = call.arguments();
  std::vector<std::string> words;
  if (command.name == "ps" || command.name == "why" || given.Find("app") != nullptr) {
    KEELSON_TRY_VALUE(app, call.App());
    words.push_back("--project-name=" + app.str());
  }
  for (const char* const flag : {"backup", "host"}) {
    if (given.Find(flag) != nullptr)
      words.push_back(absl::StrCat("--", flag, "=", given.TextOf(flag)));
  }
  for (const char* const flag : {"deleted", "detach"}) {
    if (given.BoolOf(flag)) words.push_back(absl::StrCat("--", flag));
  }
  if (command.min_arguments > 0 || given.Find("argument") != nullptr)
    words.insert(words.end(), {"--", given.TextOf("argument")});
  KEELSON_TRY_VALUE(flags, ParseFlags(command.flags, words));
  flags.Inherit(call.backend().session.invocation().flags());
  return flags;
}

// For any other application, a command would read the compose file in the working directory.
absl::Status RequireDeployedApp(Call& call) {
  KEELSON_TRY_VALUE(app, call.App());
  KEELSON_TRY_VALUE(context, call.Reading());
  if (model::ActiveRelease(context.snapshot->view, app) != nullptr) return absl::OkStatus();
  return control::NoSuchApplication(app);
}

}  // namespace

Result TableCall(Call& call) {
  KEELSON_TRY_VALUE(command, CommandNamedIn(call, kListings));
  KEELSON_TRY_VALUE(flags, FlagsFor(command, call));
  CapturedRun run(call.backend().session.invocation(), std::move(flags));
  // Without a snapshot, the command reads the store itself and reports the error.
  if (const auto context = call.Reading(); context.ok())
    run.environment.snapshot = context->snapshot;
  const ExitCode code = command.run(run.invocation);
  const std::optional<Answer>& answer = run.writer.answer();
  if (!answer) return run.Failure(code);
  return JsonObject()
      .Raw("columns", JsonList(answer->columns, JsonString))
      .Raw("rows",
           JsonList(answer->rows, [](const auto& row) { return JsonList(row, JsonString); }))
      .Raw("json", call.arguments().BoolOf("json") ? answer->json : "null")
      .Int("exit_code", code)
      .Text("notes", run.messages.text());
}

absl::StatusOr<Stream> CommandStream(Call& call) {
  KEELSON_TRY_VALUE(command, CommandNamedIn(call, kActions));
  KEELSON_TRY_VALUE(flags, FlagsFor(command, call));
  if (command.name != "volume undelete") KEELSON_TRY(RequireDeployedApp(call));
  return StartCommand(call.backend().session.invocation(), command, std::move(flags));
}

JsonObject ErrorJson(const Invocation& console, const absl::Status& status) {
  CapturedRun run(console, console.flags());
  return run.Failure(run.invocation.Report(status));
}

}  // namespace keelson::kvctl::ui
