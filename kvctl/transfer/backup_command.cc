// backup: snapshots with their time as name, now and then, and the oldest go.
#include <algorithm>
#include <filesystem>
#include <ostream>
#include <string>
#include <system_error>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "kvctl/cli/command.h"
#include "kvctl/cli/progress.h"
#include "kvctl/transfer/save_file.h"

namespace keelson::kvctl {
namespace {

namespace fs = std::filesystem;

constexpr char kPrefix[] = "keelson-";
constexpr char kSuffix[] = ".db";

std::string NameAt(absl::Time now) {
  // Names sort by time, also on file systems that take no colon.
  return absl::StrCat(kPrefix, absl::FormatTime("%Y-%m-%dT%H-%M-%E3SZ", now, absl::UTCTimeZone()),
                      kSuffix);
}

absl::Status Save(const Invocation& invocation, const std::string& endpoint,
                  const std::string& path) {
  const auto file = SaveFile::Create(path);
  if (!file.ok()) return file.status();
  ProgressLine line(invocation, ProgressLine::Unit::kBytes);
  uint64_t done = 0;
  // Checks the snapshot against its checksum when the last byte is there.
  const absl::Status status = invocation.client().maintenance().Snapshot(
      endpoint, [&](std::string_view bytes, uint64_t remaining) {
        done += bytes.size();
        line.Show(done, done + remaining);
        return (*file)->Append(bytes);
      });
  return status.ok() ? (*file)->Commit() : status;
}

// Of the first member that gives one.
absl::Status SaveFromAny(const Invocation& invocation, const std::string& path) {
  absl::Status status = absl::UnavailableError("there is no endpoint");
  for (const std::string& endpoint : invocation.endpoints()) {
    status = Save(invocation, endpoint, path);
    // A full disk is no better with another member.
    if (status.ok() || !absl::IsUnavailable(status)) return status;
  }
  return status;
}

// Removes all but the newest `keep` backups; other files in the directory stay.
absl::Status RemoveOldest(const std::string& directory, size_t keep) {
  std::vector<fs::path> backups;
  std::error_code error;
  for (const fs::directory_entry& entry : fs::directory_iterator(directory, error)) {
    const std::string name = entry.path().filename();
    if (absl::StartsWith(name, kPrefix) && absl::EndsWith(name, kSuffix)) {
      backups.push_back(entry.path());
    }
  }
  std::sort(backups.begin(), backups.end());
  for (size_t i = 0; !error && i + keep < backups.size(); ++i) fs::remove(backups[i], error);
  if (!error) return absl::OkStatus();
  return absl::InternalError(
      absl::StrCat("can't remove old backups in ", directory, ": ", error.message()));
}

absl::Status BackUp(const Invocation& invocation, const std::string& directory, size_t keep) {
  const std::string path = (fs::path(directory) / NameAt(absl::Now())).string();
  if (absl::Status status = SaveFromAny(invocation, path); !status.ok()) return status;
  invocation.out() << path << std::endl;
  return keep > 0 ? RemoveOldest(directory, keep) : absl::OkStatus();
}

ExitCode RunBackup(Invocation& invocation) {
  const std::string& directory = invocation.arguments()[0];
  const absl::Duration every = invocation.flags().Duration("every");
  const int64_t keep = invocation.flags().Int("keep");
  if (keep < 0) return invocation.Misused("backup: --keep is a number of backups, or 0 for all");
  if (!fs::is_directory(directory)) {
    return invocation.Misused(
        absl::StrCat("backup: ", directory, " is no directory; make it first"));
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
           R"(Saves a snapshot of the first member that answers under a name with its time, checks it, and prints
its path. With --every it goes on until it is stopped, and reports a failure on stderr. --keep
removes the oldest backups once a new one is whole. `kvd snapshot restore FILE` makes a new cluster
of a backup.
)",
       .examples =
           R"(  kvctl backup /var/backups/keelson --keep 14             from cron, once a day
  kvctl backup /var/backups/keelson --every 1h --keep 48  as a service
)",
       .flags = {{.name = "every",
                  .kind = FlagSpec::Kind::kDuration,
                  .value_name = "TIME",
                  .help = "go on, with so much time between two backups",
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
