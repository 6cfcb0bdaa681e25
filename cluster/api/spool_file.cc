#include "cluster/api/spool_file.h"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <string>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"

namespace keelson::api {
namespace {

// /tmp is often in memory, and too small for an image.
std::string SpoolDirectory() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment.
  const char* const chosen = std::getenv("TMPDIR");
  return chosen != nullptr && *chosen != '\0' ? chosen : "/var/tmp";
}

absl::Status SpoolError() {
  const std::string reason = std::generic_category().message(errno);
  return absl::ResourceExhaustedError(absl::StrCat("can't keep a temporary copy of the image in ",
                                                   SpoolDirectory(), ": ", reason,
                                                   "; set TMPDIR to another directory"));
}

}  // namespace

absl::StatusOr<SpoolFile> SpoolFile::Create() {
  std::string path = SpoolDirectory() + "/keelson-image-XXXXXX";
  SpoolFile spool;
  spool.file_ = std::make_shared<const OwnedFd>(mkostemp(path.data(), O_CLOEXEC));
  if (!spool.file_->ok() || unlink(path.c_str()) != 0) return SpoolError();
  return spool;
}

absl::Status SpoolFile::Append(std::string_view bytes) const {
  return file_->WriteAll(bytes) ? absl::OkStatus() : SpoolError();
}

engine::ByteSource SpoolFile::Open(int64_t offset, int64_t size) const {
  return [file = file_, offset, size]() mutable -> absl::StatusOr<std::string> {
    constexpr int64_t kPartSize = 256 << 10;
    std::string part(static_cast<size_t>(std::min(size, kPartSize)), '\0');
    const ssize_t count = pread(file->get(), part.data(), part.size(), offset);
    if (count < 0) return SpoolError();
    if (std::cmp_not_equal(count, part.size())) {
      return absl::DataLossError("the temporary copy of the image ends too early");
    }
    offset += count;
    size -= count;
    return part;
  };
}

absl::StatusOr<int> SpoolFile::Rewind() const {
  if (lseek(file_->get(), 0, SEEK_SET) != 0) return SpoolError();
  return file_->get();
}

absl::StatusOr<int64_t> SpoolFile::FreeBytes() const {
  struct statvfs disk {};
  if (fstatvfs(file_->get(), &disk) != 0) return SpoolError();
  return static_cast<int64_t>(disk.f_bavail * disk.f_frsize);
}

}  // namespace keelson::api
