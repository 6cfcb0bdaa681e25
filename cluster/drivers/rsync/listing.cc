#include "cluster/drivers/rsync/listing.h"

#include <fcntl.h>
#include <fts.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <cstdio>
#include <filesystem>
#include <functional>
#include <memory>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/disk_shortage.h"
#include "base/os.h"
#include "base/owned_fd.h"
#include "cluster/drivers/rsync/ranges.h"

namespace keelson::rsync {
namespace {

constexpr int64_t kStatBlock = 512;

using Visitor = std::function<absl::Status(const std::string& relative, const FTSENT& entry)>;

absl::Status FileError(const char* verb, const std::string& path, int error) {
  return absl::FailedPreconditionError(
      absl::StrCat("can't ", verb, " ", path, ": ", std::generic_category().message(error)));
}

// Skips the entries that disappear meanwhile.
absl::Status Walk(std::string root, const Visitor& visit) {
  while (root.size() > 1 && root.back() == '/') root.pop_back();
  char* roots[] = {root.data(), nullptr};
  const std::unique_ptr<FTS, int (*)(FTS*)> tree(
      fts_open(roots, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, nullptr), fts_close);
  if (tree == nullptr) return FileError("read", root, errno);
  while (const FTSENT* const entry = fts_read(tree.get())) {
    const int kind = entry->fts_info;
    if (kind == FTS_DP) continue;
    if (kind == FTS_NS || kind == FTS_DNR || kind == FTS_ERR) {
      const bool is_gone = entry->fts_errno == ENOENT || entry->fts_errno == ENOTDIR;
      if (is_gone && entry->fts_level > 0) continue;
      return FileError("read", entry->fts_path, entry->fts_errno);
    }
    const char* const relative = entry->fts_level > 0 ? entry->fts_path + root.size() + 1 : "";
    if (absl::Status status = visit(relative, *entry); !status.ok()) return status;
  }
  return errno == 0 ? absl::OkStatus() : FileError("read", root, errno);
}

// Pages of such a file system never become clean.
bool IsInMemory(const std::string& path) {
  return os::FileSystemOf(path) == os::FileSystem::kMemory;
}

FileStamp StampOf(const struct stat& file, absl::Time flushed) {
  // The kernel's clock for files lags by a tick. Some file systems keep only whole seconds.
  const absl::Duration lag =
      os::ChangedAt(file).tv_nsec == 0 ? absl::Seconds(3) : absl::Milliseconds(50);
  const absl::Time changed = absl::TimeFromTimespec(os::ChangedAt(file));
  return {.inode = file.st_ino,
          .changed = absl::ToUnixNanos(changed),
          .recent = changed + lag >= flushed,
          .has_holes = file.st_blocks * kStatBlock + file.st_blksize <= file.st_size,
          .size = file.st_size};
}

// The result does not depend on the order of the entries.
void AddToStructure(const std::string& path, const FTSENT& entry, std::string& structure) {
  const mode_t type = entry.fts_statp->st_mode & S_IFMT;
  if (type != S_IFREG && type != S_IFDIR && type != S_IFLNK) return;
  std::string text = absl::StrCat(type, " ", path.size(), " ", path);
  std::error_code gone;
  if (type == S_IFLNK) text += std::filesystem::read_symlink(entry.fts_path, gone).string();
  const std::string sum = ChecksumOf(text);
  for (size_t i = 0; i < sum.size(); ++i) structure[i] = static_cast<char>(structure[i] ^ sum[i]);
}

// Only saves time, so a failure does not matter.
void RenameInDirectory(const FTSENT& entry, const std::filesystem::path& from,
                       const std::filesystem::path& to) {
  if (from.parent_path() != to.parent_path()) return;
  const auto next = std::filesystem::path(entry.fts_path).replace_filename(to.filename());
  os::RenameToNew(AT_FDCWD, entry.fts_path, next.c_str());
}

}  // namespace

bool Listing::IsCurrent(const std::string& path, const FileStamp& now) const {
  const auto found = files.find(path);
  return found != files.end() && !found->second.recent && found->second.inode == now.inode &&
         found->second.changed == now.changed;
}

absl::StatusOr<Listing> List(const std::string& root, Writers writers) {
  Listing listing;
  std::string& structure = listing.structure.emplace(kChecksumBytes, '\0');
  std::map<dev_t, absl::Time> flushed;  // Other file systems may be mounted in the tree.
  std::set<std::pair<dev_t, ino_t>> linked;
  absl::Status status = Walk(root, [&](const std::string& path, const FTSENT& entry) {
    const struct stat& file = *entry.fts_statp;
    AddToStructure(path, entry, structure);
    const bool is_regular = S_ISREG(file.st_mode);
    if (!is_regular || file.st_nlink == 1 || linked.emplace(file.st_dev, file.st_ino).second) {
      listing.bytes += file.st_blocks * kStatBlock;
      ++listing.inodes;
    }
    if (!is_regular && !S_ISDIR(file.st_mode)) return absl::OkStatus();
    // Without a flush no file counts as current in a later pass: paused writers may resume.
    const auto [system, is_new] = flushed.try_emplace(file.st_dev, absl::InfinitePast());
    if (is_new && writers == Writers::kRunning && !IsInMemory(entry.fts_path)) {
      system->second = absl::Now();
      if (absl::Status result = Flush(entry.fts_path); !result.ok()) return result;
    }
    if (is_regular) listing.files[path] = StampOf(file, system->second);
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  listing.is_file = listing.files.contains("");
  return listing;
}

absl::Status MarkChanged(const std::string& copy, const Listing& before, const Listing& now) {
  if (access(copy.c_str(), F_OK) != 0 && errno == ENOENT) return absl::OkStatus();
  std::map<uint64_t, std::string_view> new_names;
  for (const auto& [path, stamp] : now.files) {
    if (!before.files.empty() && !before.files.contains(path)) new_names[stamp.inode] = path;
  }
  return Walk(copy, [&](const std::string& path, const FTSENT& entry) {
    if (!S_ISREG(entry.fts_statp->st_mode)) return absl::OkStatus();
    const auto stamp = now.files.find(path);
    if (stamp != now.files.end() && before.IsCurrent(path, stamp->second)) return absl::OkStatus();
    // rsync writes in place, so it would also change a name that is no longer linked to this one.
    const bool is_linked = entry.fts_statp->st_nlink > 1;
    constexpr timespec kUnusedTime[] = {{0, UTIME_OMIT}, {271828, 182845904}};
    const int result =
        is_linked ? unlink(entry.fts_path) : utimensat(AT_FDCWD, entry.fts_path, kUnusedTime, 0);
    if (result != 0) return FileError("change", entry.fts_path, errno);
    const auto former = before.files.find(path);
    if (entry.fts_level > 0 && former != before.files.end() &&
        new_names.contains(former->second.inode)) {
      RenameInDirectory(entry, path, new_names.at(former->second.inode));
    }
    return absl::OkStatus();
  });
}

absl::Status CheckRoom(const std::string& path, int64_t bytes, int64_t inodes) {
  constexpr int64_t kMiB = 1 << 20;
  std::filesystem::path existing = path;
  struct statvfs system {};
  while (statvfs(existing.c_str(), &system) != 0) {
    if (errno != ENOENT || !existing.has_relative_path()) return FileError("read", path, errno);
    existing = existing.parent_path();
  }
  // The data grows while it is copied. The reserve keeps the host from counting as full afterwards.
  const int64_t size = static_cast<int64_t>(system.f_blocks * system.f_frsize);
  const int64_t needed = bytes + bytes / 10 + std::clamp(size / 100 * 3, 16 * kMiB, 768 * kMiB);
  const int64_t available = static_cast<int64_t>(system.f_bavail * system.f_frsize);
  if (available < needed) {
    return ShortageError(
        {existing.string(), needed - available},
        absl::StrCat("the disk of ", existing.string(), " has ", available / kMiB,
                     " MiB free, and the data needs ", needed / kMiB, " MiB with a reserve"));
  }
  if (system.f_files == 0 || std::cmp_greater(system.f_ffree, inodes)) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat("the disk of ", existing.string(), " has ",
                                                   system.f_ffree,
                                                   " free inodes, and the data needs ", inodes));
}

uint64_t DeviceOf(const std::string& path) {
  std::filesystem::path existing = path;
  struct stat file {};
  while (stat(existing.c_str(), &file) != 0 && existing.has_relative_path())
    existing = existing.parent_path();
  return file.st_dev;
}

absl::Status Flush(const std::string& path) {
  const OwnedFd file(open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  return file.ok() && os::SyncFileSystem(file.get()) ? absl::OkStatus()
                                                     : FileError("flush", path, errno);
}

}  // namespace keelson::rsync
