#include "base/files.h"

#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "base/bounded_read.h"

namespace keelson {

absl::StatusOr<std::string> ReadFileContent(const std::string& path) {
  // The program's own files grow with the cluster and its volumes.
  auto content = ReadInputFile(path, size_t{1} << 30);
  if (!absl::IsResourceExhausted(content.status())) return content;
  return absl::FailedPreconditionError(content.status().message());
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
