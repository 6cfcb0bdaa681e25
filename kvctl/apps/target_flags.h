// The command lines of `backup-target add` and `backup-target default`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/recovery/target_admin.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

std::vector<FlagSpec> NewTargetFlags();
absl::StatusOr<recovery::NewTarget> ReadNewTarget(const Invocation& invocation);

// A recovery file is read and replaced, so it cannot be a stream.
absl::Status CheckRecoveryPath(const std::string& path);

std::vector<FlagSpec> BackupSettingFlags();
// Nothing for --none.
absl::StatusOr<std::optional<model::BackupSetting>> ReadBackupSetting(const ParsedFlags& flags);

}  // namespace keelson::kvctl
