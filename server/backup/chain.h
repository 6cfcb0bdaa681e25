// A chain is a full backup with its change file. This file reads one and finds what it covers.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/keelson/backup.pb.h"
#include "raft/types.h"
#include "storage/fs/fs.h"

namespace keelson::server {

// Calls `visit` for each record of a change file, until it returns false or an error. An append
// that was interrupted ends the file. DataLoss names the file and the position of damage.
using ChangeVisitor = std::function<absl::StatusOr<bool>(const v1::ChangeRecord&)>;
absl::Status ReadChanges(storage::FileSystem& fs, const std::string& path,
                         const ChangeVisitor& visit);

struct Chain {
  // A state of which the follower knew that it was the newest one.
  struct Mark {
    uint64_t index = 0;
    int64_t revision = 0;
    absl::Time time = {};
  };

  std::string path = {};      // of the full backup
  bool is_etcd_file = false;  // It has no changes, and the fields below are not set.
  raft::EntryId base = {};    // the last entry that the full backup contains
  int64_t base_revision = 0;
  std::optional<int64_t> series = {};  // absent without a change file
  // The first and the last mark from `base` on. Both are set, or neither.
  std::optional<Mark> first = {};
  std::optional<Mark> last = {};
  uint64_t last_index = 0;                 // of all entries; at least that of `base`
  std::optional<v1::StateHash> hash = {};  // the last one from `base` on
  absl::Status damage = {};                // if not OK, the other fields end before it

  // For the time that was passed to ScanChain: the entry before the first later one.
  uint64_t index_at_time = 0;
  // A leader that records no times may have appended entries around that time.
  bool time_is_unknown = false;

  int64_t last_revision() const { return last ? last->revision : base_revision; }
};

// Reads the head of the full backup at `path`, and all of its change file if it has one. Blocks.
absl::StatusOr<Chain> ScanChain(storage::FileSystem& fs, const std::string& path,
                                absl::Time time = absl::InfinitePast());

}  // namespace keelson::server
