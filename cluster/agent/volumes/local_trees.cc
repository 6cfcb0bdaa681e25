#include "cluster/agent/volumes/local_trees.h"

#include <fcntl.h>
#include <fts.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <memory>
#include <set>
#include <utility>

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

// Unlike rsync::List, it does not hold the names of all files in memory.
absl::StatusOr<TreeSize> MeasureTreeWhile(const std::string& path,
                                          const std::function<absl::Status()>& check) {
  constexpr int64_t kFilesPerCheck = 1000;
  constexpr int64_t kStatBlock = 512;
  std::string root = path;
  char* const roots[] = {root.data(), nullptr};
  FTS* const walk =
      LocalTrees().InodeOf(path) ? fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, nullptr) : nullptr;
  if (walk == nullptr) return absl::ErrnoToStatus(errno, "can't read " + path);
  const std::unique_ptr<FTS, int (*)(FTS*)> closer(walk, fts_close);
  TreeSize size;
  std::set<std::pair<dev_t, ino_t>> linked;
  while (const FTSENT* const entry = fts_read(walk)) {
    // Files may vanish meanwhile.
    if (entry->fts_info == FTS_DP || entry->fts_info == FTS_NS || entry->fts_info == FTS_ERR)
      continue;
    const struct stat& file = *entry->fts_statp;
    if (S_ISREG(file.st_mode) && file.st_nlink > 1 &&
        !linked.emplace(file.st_dev, file.st_ino).second)
      continue;
    size.bytes += file.st_blocks * kStatBlock;
    if (++size.inodes % kFilesPerCheck == 0) KEELSON_TRY(check());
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
