#include "storage/fs/posix_direct_file.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "storage/fs/errno_status.h"

namespace keelson::storage {
namespace {

class PosixDirectFile final : public DirectFile {
 public:
  PosixDirectFile(int file, std::string path, WriteRing& ring)
      : file_(file), path_(std::move(path)), ring_(ring) {}
  ~PosixDirectFile() override { close(file_); }

  absl::Status Write(uint64_t offset, std::string_view data) override {
    const AlignedBytes bytes({&data, 1});
    const ssize_t written =
        pwrite(file_, bytes.view().data(), data.size(), static_cast<off_t>(offset));
    if (written < 0) return StatusOf(errno, offset);
    return StatusOf(static_cast<size_t>(written) == data.size() ? 0 : EIO, offset);
  }

  bool StartWrite(uint64_t offset, std::span<const std::string_view> parts, Done done) override {
    return ring_.Start(file_, offset, parts, [this, offset, done = std::move(done)](int error) {
      done(StatusOf(error, offset));
    });
  }

 private:
  absl::Status StatusOf(int error, uint64_t offset) const {
    if (error == 0) return absl::OkStatus();
    const absl::Status status = ErrnoStatus(error, absl::StrCat("write at ", offset), path_);
    // ECANCELED: the kernel could not start a worker, at a limit of threads for example.
    const bool not_tried = error == EAGAIN || error == ECANCELED;
    return not_tried ? absl::UnavailableError(status.message()) : status;
  }

  const int file_;
  const std::string path_;
  WriteRing& ring_;
};

// ext4 and XFS drop the cached pages of a range before a direct write and again after it (Linux,
// fs/iomap/direct-io.c), so reads through the cache stay right. That can fail for dirty or mapped
// pages; a segment has none. The kernel reports the alignment since 6.1.
bool TakesSectorsDirectly([[maybe_unused]] int file) {
#ifdef STATX_DIOALIGN
  struct statfs system = {};
  struct statx about = {};
  return fstatfs(file, &system) == 0 &&
         (system.f_type == EXT4_SUPER_MAGIC || system.f_type == XFS_SUPER_MAGIC) &&
         statx(file, "", AT_EMPTY_PATH, STATX_DIOALIGN, &about) == 0 &&
         (about.stx_mask & STATX_DIOALIGN) != 0 && about.stx_dio_offset_align == 512 &&
         about.stx_dio_mem_align <= AlignedBytes::kAlignment;
#else
  return false;
#endif
}

struct flock WholeFile() {
  struct flock range = {};
  range.l_type = F_WRLCK;
  range.l_whence = SEEK_SET;
  return range;
}

}  // namespace

std::unique_ptr<DirectFile> OpenPosixDirectFile(const std::string& path, WriteRing& ring) {
  const int file = open(path.c_str(), O_WRONLY | O_DIRECT | O_DSYNC | O_CLOEXEC);
  if (file < 0) return nullptr;
  auto direct = std::make_unique<PosixDirectFile>(file, path, ring);
  if (!TakesSectorsDirectly(file) || flock(file, LOCK_SH | LOCK_NB) != 0) return nullptr;
  struct flock owner = WholeFile();
  if (fcntl(file, F_SETLK, &owner) != 0) return nullptr;
  return direct;
}

absl::Status AwaitPosixDirectFiles(int file, const std::string& path) {
  struct flock owner = WholeFile();
  if (fcntl(file, F_GETLK, &owner) == 0 && owner.l_type != F_UNLCK) {
    return absl::FailedPreconditionError(
        absl::StrCat("'", path, "' is being written by process ", owner.l_pid,
                     ": stop it, or give each member a --wal-dir of its own"));
  }
  // A file system without locks has no direct files.
  if (TEMP_FAILURE_RETRY(flock(file, LOCK_EX)) == 0) flock(file, LOCK_UN);
  return absl::OkStatus();
}

}  // namespace keelson::storage
