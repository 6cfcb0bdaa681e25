#include "kvctl/transfer/save_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <ostream>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/try.h"

namespace keelson::kvctl {
namespace {

// More links than any system follows.
constexpr int kMostLinks = 40;

// What the symbolic link `name` leads to, in the end, also if that does not exist yet.
std::string Followed(std::string name) {
  std::error_code error;
  for (int i = 0; i < kMostLinks && std::filesystem::is_symlink(name, error); ++i) {
    const std::filesystem::path target = std::filesystem::read_symlink(name, error);
    if (error) break;
    name = (std::filesystem::path(name).parent_path() / target).string();
  }
  return name;
}

absl::Status DeviceError(const char* action, const std::string& name) {
  return absl::FailedPreconditionError(
      absl::StrCat("can't ", action, " ", name, ": ", std::generic_category().message(errno)));
}

absl::Status StateOf(const std::ostream& out) {
  if (out.good()) return absl::OkStatus();
  return absl::FailedPreconditionError("the output could not be written");
}

}  // namespace

// A file system without locks grants the lock to every process.
absl::StatusOr<OwnedFd> LockForWriting(const std::string& path) {
  OwnedFd file(open(path.c_str(), O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (file.ok() && flock(file.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    return absl::FailedPreconditionError(absl::StrCat(
        "another process is writing ", path, "; wait until it ends, or choose another name"));
  }
  return file;
}

bool IsStandardOutput(const std::string& name) {
  return name == "-" || name == "/dev/stdout" || name == "/dev/fd/1" || name == "/proc/self/fd/1";
}

absl::StatusOr<std::unique_ptr<SaveFile>> SaveFile::Create(const std::string& name) {
  std::unique_ptr<SaveFile> file(new SaveFile(name));
  struct stat about = {};
  if (stat(name.c_str(), &about) == 0 && !S_ISREG(about.st_mode)) {
    file->device_ = OwnedFd(open(name.c_str(), O_WRONLY | O_CLOEXEC));
    if (!file->device_.ok()) return DeviceError("open", name);
    return file;
  }
  const std::string path = Followed(name);
  // AtomicFile replaces the part. Its first writer would then rename an incomplete file.
  KEELSON_TRY(LockForWriting(path + kPartSuffix).status());
  KEELSON_TRY_VALUE(regular, AtomicFile::Create(path, {.temporary_suffix = kPartSuffix}));
  file->regular_ = std::move(regular);
  KEELSON_TRY_VALUE(lock, LockForWriting(path + kPartSuffix));
  file->part_lock_ = std::move(lock);
  return file;
}

absl::StatusOr<std::unique_ptr<SaveFile>> SaveFile::Create(const std::string& name,
                                                           std::ostream& out) {
  if (!IsStandardOutput(name)) return Create(name);
  std::unique_ptr<SaveFile> file(new SaveFile(name));
  file->out_ = &out;
  return file;
}

absl::Status SaveFile::Append(std::string_view bytes) {
  if (regular_ != nullptr) return regular_->Append(bytes);
  if (device_.ok()) return device_.WriteAll(bytes) ? absl::OkStatus() : DeviceError("write", name_);
  return StateOf(out_->write(bytes.data(), static_cast<std::streamsize>(bytes.size())));
}

absl::Status SaveFile::Commit() {
  if (regular_ != nullptr) return regular_->Commit();
  if (!device_.ok()) return StateOf(out_->flush());
  // EINVAL: a pipe, or a device without a disk.
  if (fsync(device_.get()) != 0 && errno != EINVAL) return DeviceError("sync", name_);
  return absl::OkStatus();
}

}  // namespace keelson::kvctl
