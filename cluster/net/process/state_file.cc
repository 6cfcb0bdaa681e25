#include "cluster/net/process/state_file.h"

#include <filesystem>

#include "base/atomic_file.h"
#include "base/files.h"

namespace keelson::net {

absl::Status SaveStateFile(const std::string& path, std::string_view content) {
  // If the directory cannot be created, the write reports the cause.
  std::error_code ignored;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), ignored);
  return WriteFileAtomically(path, content, {.temporary_suffix = ".next"});
}

absl::StatusOr<std::string> LoadStateFile(const std::string& path) { return ReadFileContent(path); }

}  // namespace keelson::net
