#include "cluster/net/state_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "base/owned_fd.h"

namespace keelson::net {
namespace {

absl::Status Failed(const char* what, const std::string& path) {
  const std::string text = absl::StrCat("cannot ", what, " ", path, ": ", strerror(errno));
  return errno == ENOENT ? absl::NotFoundError(text) : absl::UnavailableError(text);
}

bool WriteAll(int file, std::string_view content) {
  while (!content.empty()) {
    const ssize_t written = ::write(file, content.data(), content.size());
    if (written < 0) return false;
    content.remove_prefix(static_cast<size_t>(written));
  }
  return true;
}

}  // namespace

absl::Status SaveStateFile(const std::string& path, std::string_view content) {
  std::error_code error;
  const std::filesystem::path folder = std::filesystem::absolute(path, error).parent_path();
  std::filesystem::create_directories(folder, error);
  const std::string next = path + ".next";
  {
    const OwnedFd file(::open(next.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
    if (!file.ok()) return Failed("create", next);
    if (!WriteAll(file.get(), content) || ::fsync(file.get()) != 0) return Failed("write", next);
  }
  if (std::rename(next.c_str(), path.c_str()) != 0) return Failed("replace", path);
  const OwnedFd directory(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory.ok() || ::fsync(directory.get()) != 0) return Failed("sync", folder);
  return absl::OkStatus();
}

absl::StatusOr<std::string> LoadStateFile(const std::string& path) {
  const OwnedFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.ok()) return Failed("open", path);
  std::string content;
  char part[65536];
  ssize_t size = 0;
  while ((size = ::read(file.get(), part, sizeof part)) > 0) {
    content.append(part, static_cast<size_t>(size));
  }
  if (size < 0) return Failed("read", path);
  return content;
}

}  // namespace keelson::net
