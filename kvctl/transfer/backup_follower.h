// backup --follow: keeps a full backup and every change since.
//
//   no chain --Poll: a cursor--> downloading --Publish--> following --due--> following, downloading
//       ^                                                    |  ^                     |
//       +------------- a break, or a failed sync ------------+  +-------Publish-------+
//
// A new change file begins before its snapshot is requested, and the old one continues until the
// snapshot is complete. A long download therefore causes no gap.
#pragma once

#include <cstddef>
#include <string>

#include "absl/time/time.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

struct FollowOptions {
  std::string directory = {};
  absl::Duration every = absl::InfiniteDuration();  // between two full backups
  size_t keep = 0;                                  // full backups; 0: all
};

// Runs until it is stopped. Prints the path of each full backup, and problems on stderr.
ExitCode FollowCluster(Invocation& invocation, const FollowOptions& options);

}  // namespace keelson::kvctl
