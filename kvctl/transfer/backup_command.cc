// backup: saves snapshots under names with their time, and removes the oldest.
#include <filesystem>
#include <ostream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "kvctl/cli/command.h"
#include "kvctl/cli/progress.h"
#include "kvctl/output/text.h"
#include "kvctl/transfer/backup_directory.h"
#include "kvctl/transfer/backup_follower.h"
#include "kvctl/transfer/save_file.h"

namespace keelson::kvctl {
namespace {

namespace fs = std::filesystem;

// Returns OK if the member has every write that was acknowledged before the call. A learner serves
// no linearizable read, so it only has to know a leader.
absl::Status CheckCurrent(const Invocation& invocation, const std::string& endpoint) {
  const client::Maintenance maintenance = invocation.client().maintenance();
  const auto status = maintenance.Status(endpoint);
  if (!status.ok()) return status.status();
  if (status->leader == 0) return absl::UnavailableError("the member has no leader");
  if (status->is_learner) return absl::OkStatus();
  const client::MemberHealth health = maintenance.Health(endpoint);
  return health.healthy ? absl::OkStatus() : absl::UnavailableError(health.error);
}

struct SaveResult {
  absl::Status status;
  bool is_local_error = false;  // another member would not help
};

SaveResult Save(const Invocation& invocation, const std::string& endpoint,
                const std::string& path) {
  const auto file = SaveFile::Create(path);
  if (!file.ok()) return {file.status(), true};
  ProgressLine line(invocation, ProgressLine::Unit::kBytes);
  uint64_t done = 0;
  absl::Status written;
  // Checks the snapshot against its checksum when the last byte is there.
  const absl::Status status = invocation.client().maintenance().Snapshot(
      endpoint, [&](std::string_view bytes, uint64_t remaining) {
        done += bytes.size();
        line.Show(done, done + remaining);
        written = (*file)->Append(bytes);
        return written;
      });
  if (!status.ok()) return {status, !written.ok()};
  return {(*file)->Commit(), true};
}

// Saves the first member that has a quorum, and reports those that it skips.
absl::Status SaveFromAny(const Invocation& invocation, const std::string& path) {
  absl::Status status = absl::UnavailableError("there is no endpoint");
  for (const std::string& endpoint : invocation.endpoints()) {
    status = CheckCurrent(invocation, endpoint);
    if (status.ok()) {
      const SaveResult result = Save(invocation, endpoint, path);
      if (result.status.ok() || result.is_local_error) return result.status;
      status = result.status;
    }
    invocation.err() << "kvctl: skipped a member: "
                     << FailureOf(endpoint, std::string(status.message())) << "\n";
  }
  if (!absl::IsUnavailable(status) && !absl::IsDeadlineExceeded(status)) return status;
  return absl::UnavailableError(
      "no backup was made, because no member with a quorum delivered a snapshot; `kvctl snapshot "
      "save` also saves a member without a quorum");
}

absl::Status BackUp(const Invocation& invocation, const std::string& directory, size_t keep) {
  RemoveAbandonedParts(directory);
  const std::string path = BackupPathAt(directory, absl::Now());
  if (absl::Status status = SaveFromAny(invocation, path); !status.ok()) return status;
  invocation.out() << path << std::endl;
  return keep > 0 ? RemoveOldestBackups(directory, path, keep, invocation.err()) : absl::OkStatus();
}

ExitCode RunBackup(Invocation& invocation) {
  const std::string& directory = invocation.arguments()[0];
  const absl::Duration every = invocation.flags().Duration("every");
  const int64_t keep = invocation.flags().Int("keep");
  if (keep < 0) return invocation.Misused("backup: --keep is a number of backups, or 0 for all");
  if (!fs::is_directory(directory)) {
    return invocation.Misused(
        absl::StrCat("backup: ", directory, " is not a directory; create it first"));
  }
  if (invocation.flags().Bool("follow")) {
    return FollowCluster(invocation,
                         {.directory = directory,
                          .every = every > absl::ZeroDuration() ? every : absl::InfiniteDuration(),
                          .keep = static_cast<size_t>(keep)});
  }
  Event ended;
  const Stop::Listener listener(invocation.stop(), [&ended] { ended.Set(); });
  while (true) {
    const absl::Status status = BackUp(invocation, directory, static_cast<size_t>(keep));
    const ExitCode code =
        status.ok() ? kOk
                    : invocation.Report(client::WithOutcome(status, client::Outcome::kFailed));
    // With --every the next try may succeed.
    if (every <= absl::ZeroDuration()) return code;
    if (ended.Wait(every)) return kOk;
  }
}

}  // namespace

std::vector<Command> BackupCommands() {
  return {
      {.name = "backup",
       .arguments = "DIRECTORY",
       .summary = "Keep backups of the store in a directory",
       .details =
           R"(Saves a snapshot of the first member that has a quorum as keelson-TIME.db, checks it, and prints its
path. The command fails if no member has a quorum. With --every it runs until it is stopped, and
reports failures on stderr. --keep removes the oldest backups once a new one is complete; files with
other names stay. Each run removes the .part files of killed runs. `kvd snapshot restore FILE` makes
a new cluster from a backup.

With --follow the command runs until it is stopped, and adds each change to the last full backup
within a second. `kvd snapshot restore DIRECTORY --at REVISION|TIME|latest` then restores any moment
since. `kvctl backup verify DIRECTORY` tests the backups.
)",
       .examples =
           R"(  kvctl backup /var/backups/keelson --keep 14             from cron, once a day
  kvctl backup /var/backups/keelson --every 1h --keep 48  as a service
  kvctl backup /var/backups/keelson --follow --every 24h --keep 7
)",
       .flags = {{.name = "follow", .help = "add each change to the last full backup"},
                 {.name = "every",
                  .kind = FlagSpec::Kind::kDuration,
                  .value_name = "TIME",
                  .help = "keep running, and make a backup at this interval",
                  .fallback = "0s"},
                 {.name = "keep",
                  .kind = FlagSpec::Kind::kInt,
                  .value_name = "N",
                  .help = "keep the newest N (0: all)",
                  .fallback = "0"}},
       .min_arguments = 1,
       .max_arguments = 1,
       .run = RunBackup}};
}

}  // namespace keelson::kvctl
