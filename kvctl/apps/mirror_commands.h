// volume default-copies and verify, and what move, cancel, use and rm do with a mirrored volume.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "kvctl/apps/session.h"

namespace keelson::kvctl {

// Each takes the arguments of the session's command, and returns nothing if they concern no mirror.
std::optional<ExitCode> MoveIfMirrored(Session& session);
std::optional<ExitCode> CancelIfMirrorMoves(const Session& session);
std::optional<ExitCode> UseIfMirrored(Session& session);
std::optional<ExitCode> RemoveIfMirrorCopy(const Session& session,
                                           const std::optional<std::string>& host);

// The part of `node drain` that concerns mirrors. With --wait, it waits for them.
ExitCode DrainMirrors(Session& session, const std::string& host);

}  // namespace keelson::kvctl
