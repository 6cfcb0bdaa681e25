#include "cluster/kvagent/incoming_copy.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <filesystem>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/files.h"
#include "base/try.h"

namespace keelson::agent {
namespace {

// Of several records of one path, the first one counts.
bool IsInsideOtherPath(const model::Move& move, const std::string& name) {
  const model::Volume& inner = move.volumes.at(name).next;
  if (inner.kind != model::DataKind::kHostPath) return false;
  return absl::c_any_of(move.volumes, [&](const auto& other) {
    const model::Volume& outer = other.second.next;
    if (outer.kind != inner.kind) return false;
    return outer.path == inner.path ? other.first < name
                                    : model::IsAtOrBelow(inner.path, outer.path);
  });
}

std::optional<absl::Time> ChangeTimeOf(const std::string& path) {
  struct stat facts {};
  if (lstat(path.c_str(), &facts) != 0) return std::nullopt;
  return absl::TimeFromTimespec(facts.st_ctim);
}

}  // namespace

absl::Status IncomingCopy::Describe() {
  for (const auto& [name, moved] : work_->move.volumes) {
    if (described_.contains(name) || IsInsideOtherPath(work_->move, name)) continue;
    KEELSON_TRY_VALUE(tree, api::ListTree(parts_.hosts, parts_.source, {work_->id, name}));
    const std::optional<std::string> bound = tree.volume.BoundDirectory();
    if (bound && (!moved.named || model::IsSystemPath(*bound))) {
      return absl::FailedPreconditionError(
          absl::StrCat(name, " is the host path ", *bound,
                       ", which moves only if you name it in `kvctl volume move`"));
    }
    described_[name] = {tree.volume, tree.listing.bytes, tree.listing.inodes};
  }
  int64_t total = 0;
  for (const auto& [name, one] : described_) total += one.bytes;
  work_->total = total;
  return absl::OkStatus();
}

absl::Status IncomingCopy::Check() {
  KEELSON_TRY(Describe());
  std::map<uint64_t, Description> by_disk;
  for (const auto& [name, one] : described_) {
    KEELSON_TRY_VALUE(path,
                      parts_.disk.CheckVacant(name, work_->move.volumes.at(name).next, one.volume));
    Description& sum = by_disk[rsync::DeviceOf(path)];
    sum.bytes += one.bytes;
    sum.inodes += one.inodes;
    KEELSON_TRY(rsync::CheckRoom(path, sum.bytes, sum.inodes));
  }
  return absl::OkStatus();
}

void IncomingCopy::AddCopy(const api::MovedTree& tree, const std::string& path) {
  const auto progress = [this](int64_t bytes) {
    work_->bytes += bytes;
    if (bytes > 0) last_write_ = absl::Now();
    NoteWork();
    return !work_->cancelled;
  };
  copies_.try_emplace(path, api::RemoteSource(parts_.hosts, parts_.source, tree),
                      rsync::Copy::Options{path, parts_.lock, work_->move.bandwidth, progress});
}

absl::Status IncomingCopy::AddCopies() {
  for (const auto& [name, one] : described_) {
    const model::Volume& record = work_->move.volumes.at(name).next;
    KEELSON_TRY_VALUE(path, parts_.disk.Create(name, record, one.volume));
    // A container may have begun to use a host path since the check.
    KEELSON_TRY(parts_.disk.CheckIdle(name, record));
    AddCopy({work_->id, name}, path);
    if (record.kind != model::DataKind::kProjectDirectory) continue;
    const std::string deliveries = parts_.disk.DeliveriesOf(name);
    KEELSON_TRY(CreatePrivateDirectory(deliveries));
    AddCopy({.move = work_->id, .volume = name, .deliveries = true}, deliveries);
  }
  return absl::OkStatus();
}

absl::Status IncomingCopy::Pass(rsync::Writers writers) {
  // `docker volume prune` may have removed a copy, which no container uses yet.
  KEELSON_TRY(AddCopies());
  for (auto& [path, copy] : copies_) {
    KEELSON_TRY(copy.Pass(writers));
  }
  for (const auto& [path, copy] : copies_) {
    KEELSON_TRY(rsync::Flush(path));
  }
  return absl::OkStatus();
}

// Each pass copies what has changed during the one before. They end when they stop getting shorter.
absl::Status IncomingCopy::Prepare() {
  KEELSON_TRY(Describe());
  for (absl::Duration last = absl::InfiniteDuration();;) {
    const absl::Time begin = absl::Now();
    absl::Status status = Pass(rsync::Writers::kRunning);
    const absl::Duration took = absl::Now() - begin;
    if (status.ok()) status = CheckInnerPaths();
    if (!status.ok() || took < absl::Seconds(1) || took > last * 0.7) return status;
    last = took;
  }
}

absl::Status IncomingCopy::Finish() {
  const absl::Status status = Pass(rsync::Writers::kStopped);
  return status.ok() ? CheckInnerPaths() : status;
}

absl::Status IncomingCopy::CheckInnerPaths() const {
  absl::Status status;
  std::vector<std::string> trees;
  trees.reserve(copies_.size());
  for (const auto& [path, copy] : copies_) trees.push_back(path);
  // rsync copies a link, and not the files behind it.
  for (const auto& [name, moved] : work_->move.volumes) {
    if (status.ok() && IsInsideOtherPath(work_->move, name))
      status = parts_.disk.CheckInside(name, moved.next, trees);
  }
  return status;
}

// The files are in their place already.
absl::Status IncomingCopy::Commit() {
  std::error_code ignored;
  std::filesystem::remove(parts_.lock, ignored);
  std::filesystem::remove(parts_.note, ignored);
  return absl::OkStatus();
}

// After a failure, Undo merely leaves the files of a host path alone.
void IncomingCopy::NoteWork() const {
  const OwnedFd note(open(parts_.note.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  if (note.ok()) futimens(note.get(), nullptr);
}

// The path was empty when the move began. No program can set a ctime, so a later one reveals a
// user's file, and an earlier one a disk that was mounted there.
bool IncomingCopy::HasWrittenAllOf(const std::string& name, const model::Volume& record) const {
  const auto found = parts_.disk.Find(name, record);
  struct stat note {};
  if (!found.ok() || !found->is_users || stat(parts_.note.c_str(), &note) != 0) return false;
  // rsync outlives its agent by a moment.
  const absl::Time end = absl::TimeFromTimespec(note.st_mtim) + absl::Seconds(1);
  const auto is_own = [&](const std::string& path) {
    const auto changed = ChangeTimeOf(path);
    return changed && *changed >= absl::FromUnixMillis(work_->move.requested) && *changed <= end;
  };
  std::error_code error;
  if (!std::filesystem::is_directory(found->path, error)) return is_own(found->path);
  for (std::filesystem::recursive_directory_iterator at(found->path, error), last;
       !error && at != last; at.increment(error)) {
    if (!is_own(at->path())) return false;
  }
  return !error;
}

absl::Status IncomingCopy::Undo() {
  const auto lock = rsync::Lock(parts_.lock);
  if (!lock.ok()) return lock.status();
  // After a longer absence of the agent, a host path may hold files that a user has put there.
  const bool owns_paths = absl::Now() - last_write_ < absl::Minutes(1);
  for (const auto& [name, moved] : work_->move.volumes) {
    KEELSON_TRY(owns_paths || HasWrittenAllOf(name, moved.next)
                    ? parts_.disk.RemoveIncomplete(name, moved.next)
                    : parts_.disk.Remove(name, moved.next));
  }
  return Commit();
}

}  // namespace keelson::agent
