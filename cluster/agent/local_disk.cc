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

#include "absl/strings/match.h"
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

constexpr char kSpareFile[] = "/spare";

// A failure is harmless, because the next write of a move's file tries again.
void FillSpareFile(const std::string& directory) {
  constexpr off_t kBytes = 1 << 20;
  std::error_code error;
  if (std::filesystem::space(directory, error).available < 16 * kBytes || error) return;
  const std::string path = directory + kSpareFile;
  const OwnedFd file(open(path.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (file.ok()) posix_fallocate(file.get(), 0, kBytes);
}

// Gives up only a part, because other programs take what the write leaves.
bool ShrinkSpareFile(const std::string& directory, size_t needed) {
  constexpr off_t kSlack = 16 << 10;
  const OwnedFd file(open((directory + kSpareFile).c_str(), O_WRONLY | O_NOFOLLOW | O_CLOEXEC));
  struct stat spare = {};
  if (!file.ok() || fstat(file.get(), &spare) != 0 || spare.st_size == 0) return false;
  const off_t rest = std::max<off_t>(spare.st_size - static_cast<off_t>(needed) - kSlack, 0);
  return ftruncate(file.get(), rest) == 0;
}

}  // namespace

LocalDisk::LocalDisk(std::string data_directory) : data_directory_(std::move(data_directory)) {
  FillSpareFile(*data_directory_);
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
  const AtomicFileOptions options{.mode = static_cast<mode_t>(owner.mode), .owner = ids};
  absl::Status written = WriteFileAtomically(path, text, options);
  if (!data_directory_ ||
      (path != *data_directory_ + "/moves.json" && path != *data_directory_ + "/volumes.json"))
    return written;
  // A move stops the services before it writes these files, and a full host cannot start them.
  const std::string no_space = std::generic_category().message(ENOSPC);
  while (absl::EndsWith(written.message(), no_space) &&
         ShrinkSpareFile(*data_directory_, text.size()))
    written = WriteFileAtomically(path, text, options);
  FillSpareFile(*data_directory_);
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
