#include "cluster/agent/local_disk.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/atomic_file.h"
#include "base/files.h"
#include "base/owned_fd.h"

namespace keelson::agent {
namespace {

absl::Status DiskStatus(const std::string& path, const std::error_code& error) {
  if (!error) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(path, ": ", error.message()));
}

absl::Status ErrnoStatus(const std::string& path) {
  return DiskStatus(path, std::error_code(errno, std::generic_category()));
}

absl::Status MakeParents(const std::string& path) {
  std::error_code error;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), error);
  return DiskStatus(path, error);
}

constexpr off_t kSpareBytes = 1 << 20;
constexpr off_t kSpareStep = 16 << 10;

// Takes as much as the disk has. The next write tries again for the rest.
void FillSpareFile(const std::string& path) {
  const OwnedFd file(open(path.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  struct stat spare = {};
  if (!file.ok() || fstat(file.get(), &spare) != 0) return;
  for (off_t size = spare.st_size; size < kSpareBytes; size += kSpareStep) {
    if (posix_fallocate(file.get(), size, std::min(kSpareStep, kSpareBytes - size)) != 0) return;
  }
}

// Gives up only a part, because other programs take what the write leaves.
bool ShrinkSpareFile(const std::string& path, off_t bytes) {
  const OwnedFd file(open(path.c_str(), O_WRONLY | O_NOFOLLOW | O_CLOEXEC));
  struct stat spare = {};
  if (!file.ok() || fstat(file.get(), &spare) != 0 || spare.st_size == 0) return false;
  const off_t rest = std::max<off_t>(spare.st_size - bytes, 0);
  // A file system with a journal reuses the blocks only after a commit.
  return ftruncate(file.get(), rest) == 0 && fsync(file.get()) == 0;
}

}  // namespace

LocalDisk::LocalDisk(std::string spare_file) : spare_file_(std::move(spare_file)) {
  FillSpareFile(*spare_file_);
}

absl::StatusOr<std::string> LocalDisk::Read(const std::string& path) const {
  return ReadFileContent(path);
}

bool LocalDisk::Exists(const std::string& path) const {
  struct stat facts {};
  return lstat(path.c_str(), &facts) == 0;
}

std::vector<std::string> LocalDisk::List(const std::string& directory) const {
  std::vector<std::string> names;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    names.push_back(entry.path().filename().string());
  }
  return names;
}

absl::StatusOr<bool> LocalDisk::IsInMemory(const std::string& directory) const {
  struct statfs facts {};
  if (statfs(directory.c_str(), &facts) != 0) return ErrnoStatus(directory);
  return facts.f_type == TMPFS_MAGIC || facts.f_type == RAMFS_MAGIC;
}

std::optional<std::string> LocalDisk::MountPointOf(const std::string& path) const {
  std::error_code error;
  std::filesystem::path at = std::filesystem::canonical(path, error);
  if (error) return std::nullopt;
  for (; at != at.root_path(); at = at.parent_path()) {
    struct statx own {};
    struct statx parent {};
    if (statx(AT_FDCWD, at.c_str(), 0, 0, &own) != 0 ||
        statx(AT_FDCWD, at.parent_path().c_str(), 0, 0, &parent) != 0)
      return std::nullopt;
    // The attribute also marks a bind mount, but needs Linux 5.8.
    if ((own.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0) break;
    if (own.stx_dev_major != parent.stx_dev_major || own.stx_dev_minor != parent.stx_dev_minor)
      break;
  }
  return at.string();
}

absl::Status LocalDisk::Write(const std::string& path, std::string_view text,
                              const Ownership& owner) {
  if (absl::Status status = MakeParents(path); !status.ok()) return status;
  const AtomicFileOptions::Owner ids{static_cast<uid_t>(owner.uid), static_cast<gid_t>(owner.gid)};
  return WriteFileAtomically(path, text, {.mode = static_cast<mode_t>(owner.mode), .owner = ids});
}

absl::Status LocalDisk::WriteEvenIfFull(const std::string& path, std::string_view text,
                                        const Ownership& owner) {
  absl::Status written = Write(path, text, owner);
  if (!spare_file_) return written;
  const std::lock_guard lock(spare_mutex_);
  // Another program may take the freed space first, and XFS needs much more than it uses.
  for (off_t bytes = std::ssize(text) + kSpareStep;
       !written.ok() && ShrinkSpareFile(*spare_file_, bytes); bytes *= 2)
    written = Write(path, text, owner);
  FillSpareFile(*spare_file_);
  return written;
}

absl::Status LocalDisk::WriteUnsynced(const std::string& path, std::string_view text) {
  if (absl::Status status = MakeParents(path); !status.ok()) return status;
  return WriteFileAtomically(path, text,
                             {.mode = 0644, .temporary_suffix = ".next", .durable = false});
}

absl::Status LocalDisk::MakeDirectory(const std::string& path, const Ownership& owner) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  if (error) return DiskStatus(path, error);
  const bool owned =
      lchown(path.c_str(), static_cast<uid_t>(owner.uid), static_cast<gid_t>(owner.gid)) == 0 &&
      chmod(path.c_str(), static_cast<mode_t>(owner.mode)) == 0;
  return owned ? absl::OkStatus() : ErrnoStatus(path);
}

absl::Status LocalDisk::MakeLink(const std::string& path, const std::string& target,
                                 const Ownership& owner) {
  if (absl::Status status = MakeParents(path); !status.ok()) return status;
  const bool made =
      symlink(target.c_str(), path.c_str()) == 0 &&
      lchown(path.c_str(), static_cast<uid_t>(owner.uid), static_cast<gid_t>(owner.gid)) == 0;
  return made ? absl::OkStatus() : ErrnoStatus(path);
}

absl::Status LocalDisk::Rename(const std::string& from, const std::string& to) {
  std::error_code error;
  std::filesystem::rename(from, to, error);
  return DiskStatus(to, error);
}

void LocalDisk::RemoveAll(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
}

}  // namespace keelson::agent
