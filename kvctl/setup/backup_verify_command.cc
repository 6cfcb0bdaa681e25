// backup verify: lets kvd restore each backup into a scratch directory, and compares hashes.
#include "kvctl/setup/backup_verify_command.h"

#include <algorithm>
#include <filesystem>
#include <functional>
#include <ostream>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "base/json_value.h"
#include "base/os.h"
#include "base/subprocess.h"
#include "base/try.h"
#include "cluster/drivers/restic/child.h"
#include "cluster/setup/remote_backups.h"
#include "kvctl/output/table.h"
#include "kvctl/setup/session.h"
#include "kvctl/transfer/backup_directory.h"
#include "proto/keelson/backup_files.h"

namespace keelson::kvctl {
namespace {

struct VerifiedBackup {
  std::string path = {};
  JsonValue report = JsonValue::Object();  // of `kvd snapshot verify`
  absl::Status status = {};
};

absl::StatusOr<JsonValue> RestoreIntoScratch(const Invocation& invocation, const std::string& kvd,
                                             const std::string& path) {
  std::error_code error;
  std::vector<std::string> words = {kvd, "snapshot", "verify",
                                    std::filesystem::absolute(path, error)};
  if (invocation.flags().Given("scratch-dir")) {
    words.push_back("--scratch-dir=" + invocation.flags().String("scratch-dir"));
  }
  std::string output;
  const auto ran = RunSubprocess(words, {.on_output = [&output](std::string_view part) {
                                   output.append(part);
                                   return true;
                                 }});
  if (!ran.ok()) {
    return absl::FailedPreconditionError(absl::StrCat("can't run ", words[0], ": ",
                                                      ran.status().message(),
                                                      "; install kvd, or name it in --kvd"));
  }
  if (ran->end == SubprocessResult::End::kSucceeded) return ParseJson(output);
  if (ran->first_error_line.find("not \"verify\"") != std::string::npos) {
    return absl::FailedPreconditionError(words[0] + " is too old to verify backups; upgrade it");
  }
  return absl::DataLossError(ran->first_error_line.empty() ? "kvd ended without a message"
                                                           : ran->first_error_line);
}

using BackupRestorer = std::function<absl::StatusOr<JsonValue>(const std::string& path)>;

absl::StatusOr<BackupRestorer> ChooseRestorer(Invocation& invocation) {
  if (const auto kvd = FindKvd(invocation))
    return BackupRestorer(std::bind_front(RestoreIntoScratch, std::cref(invocation), *kvd));
  KEELSON_TRY_VALUE(found, MachineInPlaceOf(invocation, "kvd"));
  const auto machine = std::make_shared<setup::Machine>(std::move(found));
  const ParsedFlags& flags = invocation.flags();
  const std::string scratch = flags.Given("scratch-dir") ? flags.String("scratch-dir") : "/var/tmp";
  return BackupRestorer([machine, scratch](const std::string& path) -> absl::StatusOr<JsonValue> {
    KEELSON_TRY_VALUE(report, setup::VerifyBackupOn(*machine, path, scratch));
    return ParseJson(report);
  });
}

// For a backup without a recorded hash. A member's hash is comparable while it still has that
// revision and has not compacted since.
absl::Status CompareWithCluster(const Invocation& invocation, JsonValue* report) {
  const int64_t revision = report->IntOf("last_revision");
  for (const std::string& endpoint : invocation.endpoints()) {
    const auto live = invocation.client().maintenance().HashKv(endpoint, revision);
    if (!live.ok() || live->compact_revision != report->IntOf("compact_revision")) continue;
    // Members report a hash of 0 as 1.
    if (live->hash != std::max<int64_t>(report->IntOf("hash"), 1)) {
      return absl::DataLossError(absl::StrCat("the keys at revision ", revision, " differ on ",
                                              endpoint, "; is the backup of another cluster?"));
    }
    report->Set("compared_revision", JsonValue::Int(revision));
    break;
  }
  return absl::OkStatus();
}

VerifiedBackup VerifyOneBackup(const Invocation& invocation, const BackupRestorer& restore,
                               const std::string& path) {
  auto report = restore(path);
  if (!report.ok()) return {.path = path, .status = report.status()};
  VerifiedBackup verified{.path = path, .report = *std::move(report)};
  if (verified.report.Find("compared_revision") == nullptr) {
    verified.status = CompareWithCluster(invocation, &verified.report);
  }
  return verified;
}

void PrintVerified(const Invocation& invocation, const std::vector<VerifiedBackup>& backups) {
  Table table({"BACKUP", "REVISIONS", "FROM", "TO", "RESULT"});
  JsonValue list = JsonValue::Array();
  for (const auto& [path, report, status] : backups) {
    JsonValue& item = list.items.emplace_back(report);
    item.Set("backup", JsonValue::Text(path));
    item.Set("ok", JsonValue::Bool(status.ok()));
    if (!status.ok()) item.Set("error", JsonValue::Text(std::string(status.message())));
    const int64_t compared = report.IntOf("compared_revision");
    std::string result = compared > 0 ? absl::StrCat("ok; hashes match at revision ", compared)
                                      : "checksums match; the cluster has no comparable hash";
    if (!status.ok()) result = absl::StrCat("FAILED: ", status.message());
    const int64_t last = report.IntOf("last_revision");
    table.Row({std::filesystem::path(path).filename(),
               last > 0 ? absl::StrCat(report.IntOf("first_revision"), "-", last) : "-",
               report.TextOf("first_time", "-"), report.TextOf("last_time", "-"), result});
  }
  if (invocation.flags().String("output") == "json") {
    invocation.out() << ToJson(list) << "\n";
  } else {
    table.Print(/*colour=*/false, invocation.out());
  }
}

ExitCode RunBackupVerify(Invocation& invocation) {
  const std::string& format = invocation.flags().String("output");
  if (format == "yaml" || format == "fields") {
    return invocation.Misused("backup verify: the output is a table, or -o json");
  }
  const std::string& named = invocation.arguments()[0];
  std::error_code error;
  const bool is_directory = std::filesystem::is_directory(named, error);
  const auto paths = is_directory ? ListBackupsWithMissing(named) : std::vector<std::string>{named};
  if (!paths.ok()) return invocation.Report(paths.status());
  const auto restore = ChooseRestorer(invocation);
  if (!restore.ok()) return ReportSetupFailure(invocation, restore.status());
  std::vector<VerifiedBackup> backups;
  for (const std::string& path : *paths) {
    if (invocation.err_is_terminal()) invocation.err() << "verifying " << path << std::endl;
    backups.push_back(VerifyOneBackup(invocation, *restore, path));
    // --keep may have removed it meanwhile.
    const bool exists = std::filesystem::exists(path, error) ||
                        std::filesystem::exists(path + backup_files::kChangesSuffix, error);
    if (is_directory && !exists) backups.pop_back();
  }
  if (backups.empty()) {
    return invocation.Report(
        absl::FailedPreconditionError(named + " has no backup named keelson-TIME.db"));
  }
  PrintVerified(invocation, backups);
  const auto is_good = [](const VerifiedBackup& backup) { return backup.status.ok(); };
  return std::all_of(backups.begin(), backups.end(), is_good) ? kOk : kFailed;
}

}  // namespace

std::optional<std::string> FindKvd(const Invocation& invocation) {
  if (invocation.flags().Given("kvd")) return invocation.flags().String("kvd");
  std::error_code error;
  const auto beside = std::filesystem::path(os::PathOfThisProgram()).parent_path() / "kvd";
  if (beside.is_absolute() && std::filesystem::exists(beside, error)) return beside.string();
  return restic::FindProgram("kvd");
}

std::vector<Command> BackupVerifyCommands() {
  return {
      {.name = "backup verify",
       .arguments = "DIRECTORY|FILE",
       .summary = "Restore backups into a scratch directory and compare hashes",
       .details =
           R"(Restores each backup with all its changes, and prints the revisions and times that it covers. The
result is compared with the last hash of keys, leases, users and roles that --follow has recorded.
Without one, the keys are compared with the cluster's, unless the cluster has compacted since. The
command runs kvd, and exits with 1 if a backup is damaged or differs. If this computer has no kvd,
the backups are sent by SSH to a machine that `kvctl init` has set up.
)",
       .examples = R"(  kvctl backup verify /var/backups/keelson
)",
       .flags = {{.name = "scratch-dir",
                  .kind = FlagSpec::Kind::kString,
                  .value_name = "DIR",
                  .help = "restore below this directory (default: $TMPDIR or /var/tmp)"},
                 {.name = "kvd",
                  .kind = FlagSpec::Kind::kString,
                  .value_name = "PROGRAM",
                  .help = "path of kvd (default: beside kvctl, or in PATH)"},
                 SshFlags().front()},
       .min_arguments = 1,
       .max_arguments = 1,
       .run = RunBackupVerify}};
}

}  // namespace keelson::kvctl
