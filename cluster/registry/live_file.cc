#include "cluster/registry/live_file.h"

#include <filesystem>

#include "absl/strings/str_cat.h"
#include "base/files.h"
#include "base/try.h"

namespace keelson::registry {
namespace {

absl::Status Explained(const char* context, const absl::Status& status) {
  return status.ok() ? status
                     : absl::FailedPreconditionError(absl::StrCat(context, status.message()));
}

}  // namespace

absl::StatusOr<bool> LiveFile::Update(const std::string& content) const {
  namespace fs = std::filesystem;
  const std::string name = fs::path(path).filename();
  const fs::path candidate = fs::path(path).replace_filename(".new." + name);
  const fs::path mark = fs::path(path).replace_filename(".reload." + name);
  std::error_code error;
  const auto current = ReadFileContent(path);
  if (!current.ok() || *current != content) {
    KEELSON_TRY(WriteFileAtomically(candidate, content, options));
    absl::Status status;
    if (check)
      status = Explained("the file is unchanged, because its check failed: ",
                         check(candidate.filename()));
    if (status.ok() && reload) status = WriteFileAtomically(mark, "", {.durable = false});
    if (status.ok()) fs::rename(candidate, path, error);
    if (error) status = absl::FailedPreconditionError("cannot replace it: " + error.message());
    fs::remove(candidate, error);
    KEELSON_TRY(status);
  } else if (!fs::exists(mark, error)) {
    return false;
  }
  if (reload) KEELSON_TRY(Explained("the file is new, but the reload failed: ", reload()));
  fs::remove(mark, error);
  return true;
}

}  // namespace keelson::registry
