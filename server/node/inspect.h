// What the data directory of a stopped member holds: for people who ask whose it is, how far it
// got, and whether it can be read. Nothing in it is changed.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "raft/config.h"
#include "server/node/identity.h"
#include "storage/fs/fs.h"
#include "storage/mvcc/mvcc_store.h"
#include "storage/wal/recovery.h"

namespace keelson::server {

struct Inspection {
  Identity identity;

  std::string log_dir;
  storage::RecoveredLog log;
  raft::Index commit;              // that readers of this member may have seen
  std::vector<std::string> notes;  // what is odd about the log, but no reason not to start

  std::string store_dir;
  storage::StoreSummary store;  // as it was last written out; the log has the rest
  storage::StoreSummary state;  // the store with the committed entries of the log
  // Of the state; of the first start if the state has none.
  raft::Configuration members;
};

// Reads the log and verifies each byte of it. FailedPrecondition: no member's directory, or it
// runs. DataLoss: what the next start would say, too.
absl::StatusOr<Inspection> Inspect(storage::FileSystem& fs, const std::string& data_dir);

}  // namespace keelson::server
