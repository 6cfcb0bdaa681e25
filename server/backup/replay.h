// A moment of a continuous backup, as a source for RestoreMember: the full backup is unpacked, and
// the entries of its change file are applied by the state machine that members use.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "server/backup/moment.h"
#include "server/node/backup.h"

namespace keelson::server {

// With kCompare, Unpack returns DataLoss if the state differs from the chain's recorded hash.
enum class RecordedHash { kIgnore, kCompare };

// `fs` must outlive the result.
absl::StatusOr<std::unique_ptr<Backup>> OpenMoment(storage::FileSystem& fs, Moment moment,
                                                   RecordedHash recorded_hash);

}  // namespace keelson::server
