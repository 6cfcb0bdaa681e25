// The calls to the operating system that several parts of the driver share. All of them block.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::drbd {

// Returns "cannot ACTION OBJECT: " and the text of errno.
absl::Status SystemError(std::string_view action, std::string_view object);

// Both search PATH, and then the system's directories.
bool IsInstalled(const std::string& program);
absl::Status RunProgram(const std::vector<std::string>& words, std::string* output = nullptr);

// Returns the first line of a small file, or an empty string if the file cannot be read.
std::string FirstLine(const std::string& path);
// Writes to a file of /sys.
absl::Status WriteSetting(const std::string& path, std::string_view value);
// Returns the names in a directory, or none if the directory cannot be read.
std::vector<std::string> ListNames(const std::string& directory);
// Returns the size of a device such as loop3. A missing device is empty.
int64_t BlockDeviceBytes(const std::string& name);
absl::Status SyncPath(const std::string& path);

// Sets or clears a flag of chattr(1), such as FS_SYNC_FL.
enum class FlagChange { kSet, kClear };
absl::Status ChangeFileFlag(const std::string& path, int flag, FlagChange change);

}  // namespace keelson::drbd
