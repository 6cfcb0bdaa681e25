// What `plan`, `ls`, `ps` and `doctor` say about the backups of volumes.
#pragma once

#include <ostream>
#include <string>
#include <vector>

#include "cluster/control/apps/listing.h"
#include "kvctl/members/doctor.h"

namespace keelson::kvctl {

// Returns "3 h ago" for the oldest of the volumes' last backups, or "none".
std::string BackupSummary(const control::ApplicationSummary& app);
std::string BackupsJson(const model::BackupCoverage& coverage);
void PrintBackupPlan(const model::BackupCoverage& coverage, std::ostream& out);
void PrintLostData(const control::TaskList& list, std::ostream& out);
void AddBackupAges(const model::ClusterView& view, std::vector<Finding>* findings);

}  // namespace keelson::kvctl
