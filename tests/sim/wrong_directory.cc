#include "tests/sim/wrong_directory.h"

#include "absl/strings/str_cat.h"
#include "server/node/log_directory.h"
#include "tests/sim/directory_copy.h"

namespace keelson::sim {
namespace {

// For copies of what a member has.
constexpr uint64_t kRoom = 32 << 20;

constexpr char kOldLog[] = "an older log";
constexpr char kOldData[] = "an older data directory";

}  // namespace

std::string WrongDirectory::NewPath() { return absl::StrCat("/elsewhere", ++paths_); }

void WrongDirectory::MakeBackup(SimMember& member) {
  if (member.disk().power_is_cut()) return;
  Backup& backup = backups_[&member];
  backup.disk = std::make_unique<storage::FaultyFileSystem>([] { return 1; });
  backup.start = member.starts();
  const server::NodeOptions& options = member.options();
  CopyDirectory(member.disk(), server::LogDirectory(options), *backup.disk, "/log");
  CopyDirectory(member.disk(), options.data_dir, *backup.disk, "/data");
}

// Only one of an earlier process: each start notes how far its log is.
bool WrongDirectory::HasOldBackup(const SimMember& member) const {
  const auto backup = backups_.find(&member);
  return backup != backups_.end() && backup->second.start < member.starts();
}

std::string WrongDirectory::Misplace(SimMember& member, const server::NodeOptions& right) {
  Dice& dice = cluster_.dice();
  server::NodeOptions& flags = member.next_options();
  const std::string log = server::LogDirectory(right);
  const std::string path = NewPath();
  switch (dice.Below(5)) {
    case 0:
      flags.wal_dir = path;
      return "a missing log";
    case 1: {
      SimMember& other = cluster_.AnyMember();
      if (&other == &member || !other.up() || other.disk().power_is_cut()) return "";
      CopyDirectory(other.disk(), server::LogDirectory(other.options()), member.disk(), path);
      flags.wal_dir = path;
      return "another member's log";
    }
    case 2:
      if (!HasOldBackup(member)) return "";
      CopyDirectory(*backups_.at(&member).disk, "/log", member.disk(), path);
      flags.wal_dir = path;
      return kOldLog;
    case 3:
      flags.data_dir = path;
      flags.wal_dir = log;
      return "a missing data directory";
    default:
      if (!HasOldBackup(member) || right.wal_dir.empty()) return "";
      CopyDirectory(*backups_.at(&member).disk, "/data", member.disk(), path);
      flags.data_dir = path;
      return kOldData;
  }
}

void WrongDirectory::Strike(SimMember& member, Duration later) {
  if (!member.up() || member.wiped()) return;
  const auto free = member.disk().FreeBytes("/");
  if (!free.ok() || *free < kRoom) return;
  for (auto& other : cluster_.members()) {
    if (other->up() && !backups_.contains(other.get())) MakeBackup(*other);
  }
  member.Crash();
  member.disk().Repair();
  const server::NodeOptions right = member.options();
  const std::string what = Misplace(member, right);
  if (what.empty()) return cluster_.StartLater(member, later);
  if (what == kOldLog || what == kOldData) backups_.erase(&member);
  const absl::Status started = member.Start();
  if (started.ok() && what == kOldData && member.node().OutOfService()) {
    // Its store is too old for its log. Only one member may depend on the others' stores.
    if (cluster_.damaged_member != &member || cluster_.Current().size() < 3) {
      member.Crash();
      member.next_options() = right;
      return cluster_.StartLater(member, later);
    }
  }
  if (started.ok() && what == kOldData) {
    cluster_.Count("starts on an older data directory");
    cluster_.NoteStart(member);
    return;
  }
  if (started.ok()) cluster_.truth().Violated(absl::StrCat(member.name(), " starts with ", what));
  cluster_.Count(absl::StrCat("starts refused for ", what));
  member.next_options() = right;
  cluster_.StartLater(member, later);
}

}  // namespace keelson::sim
