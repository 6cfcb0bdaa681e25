// Starts a service on restored data, apart from the application: to load a dump, and for a drill.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/backup/restore_plan.h"
#include "cluster/backup/run.h"

namespace keelson::backup {

using FetchedPaths = std::map<std::string, std::string>;  // On the host, by snapshot.

// Returns a job for `host` that has the fetched `volumes` in place of those of `slot`. It has no
// network, no devices and no other mount through which it could change live data.
model::Job TrialJob(const model::ApplicationSpec& application, const model::SlotId& slot,
                    const std::string& host, const RestoredVolumes& volumes,
                    const FetchedPaths& paths);

// The slot in whose container the commands of the volume's rule run, if it has any.
std::optional<model::SlotId> CommandSlotOf(const model::CoveredVolume& volume);

enum class Checks { kSkip, kRun };
// Restores the volumes into the run's directory on `host`, and loads the dumps among them.
Future<FetchedPaths> Fetch(Run& run, std::string host, RestoredVolumes volumes, Checks checks);

}  // namespace keelson::backup
