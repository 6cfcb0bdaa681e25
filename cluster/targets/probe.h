// Finds out whether the hosts can use a target, and whether it outlives them.
#pragma once

#include <map>
#include <string>

#include "client/keelson/kv.h"
#include "cluster/model/backup_target.h"

namespace keelson::targets {

// FailedPrecondition if the target is a directory in which this machine does not see the marker.
absl::Status CheckMarker(const model::BackupTarget& target);

// One host's part of a test: writes a small snapshot to the target. Blocks.
model::TargetTestResult RunTest(const client::Kv& kv, const model::TargetTest& test,
                                const std::string& data_directory);

// Returns OK if all hosts have passed, and if the target is not on the disk of one of them.
using TestResults = std::map<std::string, model::TargetTestResult>;
absl::Status Evaluate(const TestResults& results);

}  // namespace keelson::targets
