#include "server/kvd/secret_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/bounded_read.h"

namespace keelson::server {
namespace {

constexpr size_t kMostBytes = 64 << 10;

absl::Status System(const std::string& path) {
  return absl::FailedPreconditionError(
      absl::StrCat(path, ": ", std::generic_category().message(errno)));
}

}  // namespace

absl::StatusOr<SecretFile> ReadSecretFile(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return System(path);
  SecretFile file;
  struct stat about = {};
  file.open_to_all = fstat(fd, &about) == 0 && (about.st_mode & S_IROTH) != 0;
  auto text = ReadBounded(fd, kMostBytes);
  close(fd);
  if (!text.ok())
    return absl::InvalidArgumentError(absl::StrCat(path, ": ", text.status().message()));
  file.text = *std::move(text);
  return file;
}

}  // namespace keelson::server
