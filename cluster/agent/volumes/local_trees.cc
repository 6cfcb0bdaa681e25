#include "cluster/agent/volumes/local_trees.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/owned_fd.h"
#include "base/try.h"
#include "cluster/drivers/rsync/copy.h"
#include "cluster/drivers/rsync/process.h"

namespace keelson::agent {

std::string LocalTrees::Resolve(const std::string& path) const {
  std::error_code error;
  const std::filesystem::path resolved = std::filesystem::weakly_canonical(path, error);
  return error ? path : resolved.string();
}

bool LocalTrees::IsEmpty(const std::string& path) const {
  std::error_code error;
  return std::filesystem::is_empty(path, error);
}

bool LocalTrees::IsLink(const std::string& path) const {
  std::error_code error;
  return std::filesystem::is_symlink(path, error);
}

std::optional<int64_t> LocalTrees::InodeOf(const std::string& path) const {
  struct stat facts {};
  if (lstat(path.c_str(), &facts) != 0) return std::nullopt;
  return static_cast<int64_t>(facts.st_ino);
}

// A directory may have millions of files, which rsync::List and fts(3) would hold in memory.
absl::StatusOr<TreeSize> MeasureTreeWhile(const std::string& path,
                                          const std::function<absl::Status()>& check) {
  constexpr int64_t kFilesPerCheck = 1000;
  constexpr int64_t kStatBlock = 512;
  if (!LocalTrees().InodeOf(path)) return absl::ErrnoToStatus(errno, "can't read " + path);
  TreeSize size;
  std::set<std::pair<dev_t, ino_t>> linked;
  std::vector<std::string> directories;
  const auto add = [&](const std::string& name) {
    struct stat file {};
    if (lstat(name.c_str(), &file) != 0) return;  // Files may vanish meanwhile.
    if (S_ISDIR(file.st_mode)) directories.push_back(name);
    if (S_ISREG(file.st_mode) && file.st_nlink > 1 &&
        !linked.emplace(file.st_dev, file.st_ino).second)
      return;
    size.bytes += file.st_blocks * kStatBlock;
    ++size.inodes;
  };
  add(path);
  for (int64_t files = 0; !directories.empty();) {
    std::error_code error;
    std::filesystem::directory_iterator entry(directories.back(), error);
    directories.pop_back();
    for (; !error && entry != std::filesystem::directory_iterator(); entry.increment(error)) {
      add(entry->path().native());
      if (++files % kFilesPerCheck == 0) KEELSON_TRY(check());
    }
  }
  return size;
}

absl::StatusOr<TreeSize> LocalTrees::Measure(const std::string& path) const {
  return MeasureTreeWhile(path, [] { return absl::OkStatus(); });
}

absl::Status LocalTrees::CheckRoom(const std::string& path, const TreeSize& size) const {
  return rsync::CheckRoom(path, size.bytes, size.inodes);
}

Trees::CopyPass LocalTrees::NewCopy(const CopyOptions& options) {
  const auto copy = std::make_shared<rsync::Copy>(
      rsync::LocalSource(options.from),
      rsync::Copy::Options{
          .target = options.to, .lock = options.lock, .progress = options.progress});
  return [copy](rsync::Writers writers) {
    absl::Status status = copy->Pass(writers);
    if (status.ok()) return status;
    const absl::Status installed = rsync::CheckInstalled();
    return installed.ok() ? status : absl::UnimplementedError(installed.message());
  };
}

void LocalTrees::AwaitCopy(const std::string& lock) { rsync::Lock(lock).IgnoreError(); }

absl::Status LocalTrees::Exchange(const std::string& from, const std::string& to) {
  const unsigned flags = InodeOf(to) ? RENAME_EXCHANGE : 0;
  if (renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), flags) == 0) return absl::OkStatus();
  return absl::ErrnoToStatus(errno, absl::StrCat("can't exchange ", from, " and ", to));
}

absl::Status LocalTrees::SyncDirectory(const std::string& path) {
  const OwnedFd directory(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (directory.ok() && fsync(directory.get()) == 0) return absl::OkStatus();
  return absl::ErrnoToStatus(errno, "can't sync " + path);
}

absl::Status LocalTrees::Flush(const std::string& path) { return rsync::Flush(path); }

}  // namespace keelson::agent
