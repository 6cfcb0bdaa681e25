// Finds the groups of a damaged log without relying on the groups before them.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/wal/segment.h"

namespace keelson::storage {

struct FoundGroup {
  std::shared_ptr<Segment> segment;
  uint64_t offset = 0;
  GroupFrame frame;
};

struct FoundGroups {
  // Oldest first. If a group does not follow the one before it, the groups between them are lost.
  // The back is the last group of the log.
  std::vector<FoundGroup> chain;
  std::set<std::string> damaged_files;  // paths
  uint64_t highest_group = 0;
  bool end_is_lost = false;  // a truncated file may have held later groups; `chain` may be empty
};

// `proven` is a group that is known to be durable. Returns DataLoss unless the frame of the log's
// last group is found, because only that frame holds the current term and vote, or unless a
// truncation explains the loss. A null segment stands for a file of which nothing is left.
absl::StatusOr<FoundGroups> SearchGroups(const std::vector<std::shared_ptr<Segment>>& segments,
                                         uint64_t proven);

}  // namespace keelson::storage
