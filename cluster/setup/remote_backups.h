// Lets a member's machine read backups for a computer without kvd or restic. Every function blocks.
#pragma once

#include <iosfwd>
#include <string>
#include <vector>

#include "cluster/setup/store.h"

namespace keelson::setup {

// Returns the first machine of the inventory that SSH reaches and whose member is healthy.
absl::StatusOr<Machine> ConnectToMember(const Context& context, const client::Client& client);

struct RemoteRecovery {
  std::string recovery_file = {};  // Its content.
  std::vector<std::string> flags = {};
};

// Runs `kvctl cluster recover` on the machine, and returns its exit code. The machine logs in with
// its member's admin token, so the user's key stays on this computer.
absl::StatusOr<int> RecoverOn(const Machine& machine, const RemoteRecovery& recovery,
                              std::ostream& out, std::ostream& err);

// Uploads the backup and its change file below `scratch`. Returns the JSON of `kvd snapshot
// verify`.
absl::StatusOr<std::string> VerifyBackupOn(const Machine& machine, const std::string& path,
                                           const std::string& scratch);

}  // namespace keelson::setup
