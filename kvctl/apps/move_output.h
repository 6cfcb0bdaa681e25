// What the commands that move volumes share: their flag, and the progress and results of moves.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/control/volumes/moves.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {

FlagSpec BandwidthFlag();
// In bytes a second.
absl::StatusOr<std::optional<int64_t>> BandwidthOf(const Invocation& invocation);

Answer VolumeMovesTable(const std::vector<control::MoveStatus>& moves);

// Requests the moves with the limit of --bandwidth, and returns their ids.
// REQUIRES: BandwidthOf succeeds.
absl::StatusOr<std::vector<std::string>> StartMoves(const Session& session,
                                                    std::vector<model::Move> moves);

// Prints the progress and the results on stderr. Returns kOk if all moves have succeeded.
ExitCode FollowMoves(Session& session, const std::vector<std::string>& ids);

}  // namespace keelson::kvctl
