#include "base/files.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "base/owned_fd.h"

namespace keelson {
namespace {

absl::Status ReadError(const std::string& path) {
  const int error = errno;
  const std::string text =
      absl::StrCat("can't read ", path, ": ", std::generic_category().message(error));
  return error == ENOENT ? absl::NotFoundError(text) : absl::FailedPreconditionError(text);
}

}  // namespace

absl::StatusOr<std::string> ReadFileContent(const std::string& path) {
  const OwnedFd file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.ok()) return ReadError(path);
  std::string content;
  char part[16384];
  while (true) {
    const ssize_t count = read(file.get(), part, sizeof(part));
    if (count == 0) return content;
    if (count < 0 && errno != EINTR) return ReadError(path);
    if (count > 0) content.append(part, static_cast<size_t>(count));
  }
}

absl::Status CreatePrivateDirectory(const std::string& path) {
  std::error_code error;
  if (std::filesystem::exists(path, error)) return absl::OkStatus();
  std::filesystem::create_directories(path, error);
  if (!error) std::filesystem::permissions(path, std::filesystem::perms::owner_all, error);
  if (!error) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("can't create ", path, ": ", error.message()));
}

}  // namespace keelson
