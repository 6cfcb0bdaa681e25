#include "cluster/drivers/drbd/system.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>

#include <cstdlib>
#include <filesystem>
#include <optional>
#include <system_error>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/files.h"
#include "base/owned_fd.h"
#include "base/subprocess.h"

namespace keelson::drbd {
namespace {

std::optional<std::string> FindProgram(const std::string& program) {
  const char* const path = ::secure_getenv("PATH");
  const std::string all = absl::StrCat(path != nullptr ? path : "", ":/usr/sbin:/sbin:/usr/bin");
  for (const auto directory : absl::StrSplit(all, ':', absl::SkipEmpty())) {
    std::string file = absl::StrCat(directory, "/", program);
    if (::access(file.c_str(), X_OK) == 0) return file;
  }
  return std::nullopt;
}

}  // namespace

absl::Status SystemError(std::string_view action, std::string_view object) {
  const std::string cause = std::generic_category().message(errno);
  return absl::FailedPreconditionError(
      absl::StrCat("cannot ", std::string(action), " ", std::string(object), ": ", cause));
}

bool IsInstalled(const std::string& program) { return FindProgram(program).has_value(); }

absl::Status RunProgram(const std::vector<std::string>& words, std::string* output) {
  const auto collect = [output](std::string_view part) {
    if (output != nullptr) output->append(part);
    return true;
  };
  const auto result = RunSubprocess(
      words,
      {.executable = FindProgram(words[0]), .variables = {"LC_ALL=C"}, .on_output = collect});
  if (!result.ok()) return result.status();
  if (result->end == SubprocessResult::End::kSucceeded) return absl::OkStatus();
  std::string cause = result->first_error_line;
  if (result->last_error_line != cause) absl::StrAppend(&cause, "; ", result->last_error_line);
  return absl::FailedPreconditionError(
      absl::StrCat("`", absl::StrJoin(words, " "), "` failed: ", cause));
}

std::string FirstLine(const std::string& path) {
  const std::string text = ReadFileContent(path).value_or("");
  return text.substr(0, text.find('\n'));
}

absl::Status WriteSetting(const std::string& path, std::string_view value) {
  const OwnedFd file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  return file.ok() && file.WriteAll(value) ? absl::OkStatus() : SystemError("write", path);
}

std::vector<std::string> ListNames(const std::string& directory) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    names.push_back(entry->path().filename());
  }
  return names;
}

int64_t BlockDeviceBytes(const std::string& name) {
  int64_t sectors = 0;
  return absl::SimpleAtoi(FirstLine("/sys/block/" + name + "/size"), &sectors) ? sectors * 512 : 0;
}

absl::Status SyncPath(const std::string& path) {
  const OwnedFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  return file.ok() && ::fsync(file.get()) == 0 ? absl::OkStatus() : SystemError("sync", path);
}

absl::Status ChangeFileFlag(const std::string& path, int flag, FlagChange change) {
  const OwnedFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  int flags = 0;
  if (!file.ok() || ::ioctl(file.get(), FS_IOC_GETFLAGS, &flags) != 0) {
    return SystemError("read the attributes of", path);
  }
  int wanted = change == FlagChange::kSet ? flags | flag : flags & ~flag;
  if (wanted != flags && ::ioctl(file.get(), FS_IOC_SETFLAGS, &wanted) != 0) {
    return SystemError("change the attributes of", path);
  }
  return absl::OkStatus();
}

}  // namespace keelson::drbd
