#include "server/node/log_directory.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "base/logger.h"
#include "server/node/mutants.h"

namespace keelson::server {
namespace {

using storage::FileSystem;
using storage::LogOwner;

std::string DirectoryOf(const NodeOptions& options, const std::string& wal_dir) {
  if (!wal_dir.empty()) return wal_dir;
  return storage::JoinPath(storage::JoinPath(options.data_dir, "member"), "wal");
}

// What holds a log, but not the one that is looked for.
std::string Describe(const LogOwner& found, const Identity& identity) {
  if (found.identity == LogOwnerOf(identity).identity) {
    return "holds a log from another data directory of this member, such as one from before a "
           "restore";
  }
  return absl::StrCat("holds the log of member ", Hex(found.identity.member_id), " of cluster ",
                      Hex(found.identity.cluster_id));
}

std::string IfLost(const Identity& identity) {
  if (identity.log && identity.log->group == 0) {
    return "This member's first start ended before it had a log: move --data-dir and --wal-dir "
           "aside, "
           "and start again.";
  }
  return absl::StrCat(
      "If the log is lost, move --data-dir aside, remove member ", Hex(identity.member.value()),
      " from the cluster and add it again (kvctl member replace); "
      "the only member "
      "of a cluster begins again with a snapshot (kvd snapshot restore).",
      identity.log ? ""
                   : " If this member has never served, move --data-dir aside, and start again.");
}

// Whether `dir` holds the log of `identity`, as far as it says.
bool HoldsLogOf(FileSystem& fs, const std::string& dir, const Identity& identity) {
  const auto holds = storage::HoldsLog(fs, dir);
  if (!holds.ok() || !*holds) return false;
  const auto owner = storage::ReadLogOwner(fs, dir);
  return owner.ok() && (owner->has_value() ? **owner == LogOwnerOf(identity) : !identity.log);
}

// The log's directory is not that of this member: `why`. Says where the log is.
absl::Status Refuse(FileSystem& fs, const NodeOptions& options, const Identity& identity,
                    const std::string& why) {
  const std::string here = LogDirectory(options);
  const std::string wal_dir = identity.log ? identity.log->wal_dir : "";
  const std::string last = DirectoryOf(options, wal_dir);
  std::string where;
  if (identity.log && identity.log->group == 0) {
    where = IfLost(identity);
  } else if (last != here && HoldsLogOf(fs, last, identity)) {
    where = absl::StrCat(
        "This member's log is in ", last, ": ",
        wal_dir.empty() ? "leave --wal-dir out" : absl::StrCat("start with --wal-dir ", last),
        ", or move all files from there into an empty directory and name that with --wal-dir.");
  } else if (!identity.log) {
    where =
        absl::StrCat("Name the directory of this member's log with --wal-dir, or mount its disk. ",
                     IfLost(identity));
  } else {
    where =
        absl::StrCat("This member's log was ", last == here ? "there" : absl::StrCat("in ", last),
                     " when it last started: mount its disk, or name the directory that has the "
                     "files now with --wal-dir. ",
                     IfLost(identity));
  }
  return absl::FailedPreconditionError(
      absl::StrCat("the log's directory ", here, " ", why, ". ", where));
}

}  // namespace

std::string LogDirectory(const NodeOptions& options) {
  return DirectoryOf(options, options.wal_dir);
}

LogOwner LogOwnerOf(const Identity& identity) {
  return {{identity.cluster_id, identity.member.value()}, identity.incarnation};
}

absl::Status ClaimLogDirectory(FileSystem& fs, const NodeOptions& options,
                               const Identity& identity) {
  const std::string dir = LogDirectory(options);
  const auto holds = storage::HoldsLog(fs, dir);
  if (!holds.ok()) return holds.status();
  if (*holds) {
    const auto owner = storage::ReadLogOwner(fs, dir);
    const std::string whose =
        owner.ok() && owner->has_value()
            ? absl::StrCat("the log of member ", Hex((*owner)->identity.member_id), " of cluster ",
                           Hex((*owner)->identity.cluster_id))
            : "a log";
    return absl::FailedPreconditionError(absl::StrCat(
        "the log's directory ", dir, " holds ", whose, ", but --data-dir ", options.data_dir,
        " holds no member. If that directory is on a disk of its own, mount it. To begin a new "
        "member, name an empty --wal-dir."));
  }
  return storage::WriteLogOwner(fs, dir, LogOwnerOf(identity));
}

absl::Status CheckLogDirectory(FileSystem& fs, const NodeOptions& options,
                               const Identity& identity) {
  if (kMutantForeignLogTaken) return absl::OkStatus();
  const std::string dir = LogDirectory(options);
  const auto owner = storage::ReadLogOwner(fs, dir);
  if (!owner.ok()) {
    return absl::Status(owner.status().code(),
                        absl::StrCat(owner.status().message(), ". ", IfLost(identity)));
  }
  if (owner->has_value()) {
    if (**owner == LogOwnerOf(identity)) return absl::OkStatus();
    return Refuse(fs, options, identity, Describe(**owner, identity));
  }
  // A version that wrote no such file has left its log here, or it is not there.
  const auto holds = storage::HoldsLog(fs, dir);
  if (!holds.ok()) return holds.status();
  if (*holds && !identity.log) return absl::OkStatus();
  return Refuse(
      fs, options, identity,
      *holds ? "does not say whose log it holds: its file `owner` is missing" : "holds no log");
}

}  // namespace keelson::server
