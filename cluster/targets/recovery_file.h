// The file that opens a cluster's backups once the cluster is gone. It is JSON.
#pragma once

#include <map>
#include <string>

#include "cluster/targets/definition.h"

namespace keelson::targets {

struct RecoveryFile {
  int64_t version = 1;
  std::map<std::string, Definition> targets = {};
  // Targets that have not passed their test. The next attempt needs the same passwords.
  std::map<std::string, Definition> untested = {};
};

// NotFound if there is no such file. No error quotes its content.
absl::StatusOr<RecoveryFile> ReadRecoveryFile(const std::string& path);
// With mode 0600.
absl::Status WriteRecoveryFile(const std::string& path, const RecoveryFile& file);
std::string TextOfRecoveryFile(const RecoveryFile& file);

// 64 random hexadecimal digits.
std::string NewPassword();

}  // namespace keelson::targets
