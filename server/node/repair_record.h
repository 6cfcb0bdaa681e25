// What a member remembers about damage to its store, over restarts.
//
//   DIR/member/damaged/record   "keelson-repair 1 <state> <repairs> <cleared at> <CRC-32C>\n"
//   DIR/member/damaged/store/   hard links to the files of the last damaged store, and `cause`
//
// All functions block on the disk.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "raft/types.h"
#include "storage/fs/fs.h"

namespace keelson::server {

struct RepairRecord {
  // kReplaced: the store is good again, but the member's alarm may still be raised.
  enum class State { kHealthy = 0, kDamaged = 1, kReplaced = 2 };
  State state = State::kHealthy;
  uint32_t repairs = 0;
  // The applied index when the last alarm was cleared. A replayed alarm below it is outdated.
  raft::Index cleared_at{};
};

std::string DamageDirectory(const std::string& data_dir);

// A missing file means a healthy store. A damaged file counts as a damaged store.
absl::StatusOr<RepairRecord> LoadRepairRecord(storage::FileSystem& fs, const std::string& data_dir);
absl::Status SaveRepairRecord(storage::FileSystem& fs, const std::string& data_dir,
                              const RepairRecord& record);

// Replaces the kept store by the generations below `store_root`. Skips files that vanish meanwhile.
absl::Status KeepEvidence(storage::FileSystem& fs, const std::string& data_dir,
                          const std::string& store_root, const std::string& cause);
absl::Status RemoveEvidence(storage::FileSystem& fs, const std::string& data_dir);

// Whether an error of the store means wrong or missing bytes, as opposed to a failing disk.
bool IsStoreDamage(const absl::Status& status);

}  // namespace keelson::server
