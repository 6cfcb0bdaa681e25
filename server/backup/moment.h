// Chooses the chain, and the place in it, for the moment that a user wants to restore.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/point_in_time.h"
#include "server/backup/chain.h"

namespace keelson::server {

struct Moment {
  Chain chain = {};
  uint64_t last_index = 0;  // no later entry is applied
  // If set, the replay ends before the store passes this revision.
  std::optional<int64_t> revision = {};
};

// `path` is a full backup or a directory of them. `at` is a revision, a time, or absent for the
// latest moment. Blocks. OutOfRange lists what the backups cover. FailedPrecondition means that
// backups of different histories cover the moment.
absl::StatusOr<Moment> FindMoment(storage::FileSystem& fs, const std::string& path,
                                  const std::optional<NumberOrTime>& at);

}  // namespace keelson::server
