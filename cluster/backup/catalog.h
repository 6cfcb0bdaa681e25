// The backups in an application's repository, and which of them have expired.
#pragma once

#include <string>
#include <vector>

#include "cluster/drivers/restic/repository.h"
#include "cluster/model/backup_coverage.h"

namespace keelson::backup {

using Catalog = std::vector<model::VolumeBackup>;  // The oldest first.

// Release d3e5289 removes partial backups, but no snapshot that lacks a tag. So the first of these
// tags gets the second name once a backup is known to be partial.
inline constexpr char kPartsTag[] = "parts";
inline constexpr char kPartialTag[] = "partial";

restic::Tags TagsOf(const model::VolumeBackup& backup);

// Leaves out the snapshots that Keelson has not made, or that this version cannot read.
Catalog ReadSnapshots(const std::vector<restic::Snapshot>& snapshots);

// Leaves out a host's part of a backup unless all of its volumes have arrived.
Catalog CompleteIn(const Catalog& all);

inline Catalog ReadCatalog(const std::vector<restic::Snapshot>& snapshots) {
  return CompleteIn(ReadSnapshots(snapshots));
}

// Returns the snapshots to remove. The volumes that a host has saved together stay together. All
// backups of a volume without a rule stay. A partial backup pushes no complete one out. REQUIRES:
// no backup is in progress.
std::vector<std::string> Expired(const Catalog& all, const model::BackupCoverage& coverage,
                                 model::Millis now);

}  // namespace keelson::backup
