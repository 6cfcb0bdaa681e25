#include "kvctl/transfer/save_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <ostream>
#include <utility>

#include "absl/strings/str_cat.h"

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

absl::Status System(const std::string& name) {
  return absl::FailedPreconditionError(absl::StrCat(name, ": ", std::strerror(errno)));
}

absl::Status StateOf(const std::ostream& out) {
  if (out.good()) return absl::OkStatus();
  return absl::FailedPreconditionError("the output could not be written");
}

}  // namespace

bool IsStandardOutput(const std::string& name) {
  return name == "-" || name == "/dev/stdout" || name == "/dev/fd/1" || name == "/proc/self/fd/1";
}

absl::StatusOr<std::unique_ptr<SaveFile>> SaveFile::Create(const std::string& name) {
  struct stat about = {};
  if (stat(name.c_str(), &about) == 0 && !S_ISREG(about.st_mode)) {
    const int fd = open(name.c_str(), O_WRONLY | O_CLOEXEC);
    if (fd < 0) return System(name);
    return std::unique_ptr<SaveFile>(new SaveFile(name, name, fd, nullptr));
  }
  const std::string target = Followed(name);
  const std::string part = target + ".part";
  const int fd = open(part.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (fd < 0) return System(part);
  return std::unique_ptr<SaveFile>(new SaveFile(target, part, fd, nullptr));
}

absl::StatusOr<std::unique_ptr<SaveFile>> SaveFile::Create(const std::string& name,
                                                           std::ostream& out) {
  if (!IsStandardOutput(name)) return Create(name);
  return std::unique_ptr<SaveFile>(new SaveFile(name, name, -1, &out));
}

SaveFile::SaveFile(std::string name, std::string part, int fd, std::ostream* out)
    : name_(std::move(name)), part_(std::move(part)), fd_(fd), out_(out) {}

SaveFile::~SaveFile() {
  if (fd_ >= 0) close(fd_);
  if (!committed_ && part_ != name_) unlink(part_.c_str());
}

absl::Status SaveFile::Failed(const char* what) const {
  return absl::FailedPreconditionError(
      absl::StrCat("can't ", what, " ", part_, ": ", std::strerror(errno)));
}

absl::Status SaveFile::Append(std::string_view bytes) {
  if (out_ != nullptr) {
    out_->write(bytes.data(), static_cast<std::streamsize>(bytes.size()));
    return StateOf(*out_);
  }
  while (!bytes.empty()) {
    const ssize_t written = write(fd_, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return Failed("write");
    bytes.remove_prefix(static_cast<size_t>(written));
  }
  return absl::OkStatus();
}

absl::Status SaveFile::Commit() {
  if (out_ != nullptr) {
    out_->flush();
    return StateOf(*out_);
  }
  // EINVAL: a pipe, or a device without a disk.
  if (fsync(fd_) != 0 && (part_ != name_ || errno != EINVAL)) return Failed("sync");
  if (part_ == name_) return absl::OkStatus();
  if (rename(part_.c_str(), name_.c_str()) != 0) return Failed("rename");
  committed_ = true;
  const size_t slash = name_.rfind('/');
  const std::string directory = slash == std::string::npos ? "." : name_.substr(0, slash + 1);
  const int fd = open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return Failed("find the directory of");
  const bool synced = fsync(fd) == 0;
  const int error = errno;
  close(fd);
  errno = error;
  return synced ? absl::OkStatus() : Failed("sync the directory of");
}

}  // namespace keelson::kvctl
