// Turns restic's messages into the errors of repository.h. Before 0.17, nearly every failure has
// the exit code 1.
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "cluster/drivers/restic/access.h"

namespace keelson::restic {

// `messages` is restic's standard error.
absl::Status Diagnose(const Location& location, int exit_code, std::string_view messages);

// DataLoss if a listing has left out a snapshot that restic could not load.
absl::Status FindSkippedSnapshot(const Location& location, std::string_view messages);

// DataLoss if a check or the repair of the index has found a file to be missing or incomplete.
absl::Status FindLostPack(const Location& location, std::string_view messages);

// The longest time for which restic has announced to wait before it repeats a request.
absl::Duration LongestRetryDelay(std::string_view messages);

// Whether a running restic has reported a failure that it would retry in vain, for many minutes.
bool IsRetryingInVain(std::string_view messages);

// An error if restic could not write below that directory of the host for lack of space.
absl::Status FindFullDirectory(const std::string& directory, std::string_view messages);

// Whether restic has repeatedly asked for a file of data that the target does not have.
bool IsRetryingLostPack(std::string_view messages);

}  // namespace keelson::restic
