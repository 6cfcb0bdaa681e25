// Lists the pairs that exist at the compaction revision in the order of their revisions, which is
// the order of etcd's file. The store has them in the order of their keys.
//
//   scan all keys, keep the oldest that fit the memory --> sort them --> hand them out
//     ^                                                                       |
//     +--------------------- if the scan left some out -----------------------+
#pragma once

#include <compare>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server {

// One thread at a time.
class OldestVersions {
 public:
  struct Entry {
    int64_t revision = 0;
    std::string key = {};
    uint64_t record_bytes = 0;  // of the pair in etcd's encoding
    auto operator<=>(const Entry&) const = default;
  };

  // Lists the pairs whose last change is at or below `max_revision`.
  // REQUIRES: the view's compaction revision is at least 1.
  OldestVersions(storage::ReadViewPtr view, int64_t max_revision, uint64_t max_memory);

  // Works for one slice, and appends the next entries, possibly none, to `out`.
  absl::Status Next(std::vector<Entry>* out);
  bool done() const { return phase_ == Phase::kDone; }

 private:
  enum class Phase { kScan, kSort, kHandOut, kDone };

  absl::Status Scan();
  void Consider(const storage::KeyValueRef& pair);
  void Sort();
  void HandOut(std::vector<Entry>* out);

  const storage::ReadViewPtr view_;
  const int64_t max_revision_;
  const uint64_t max_memory_;
  Phase phase_ = Phase::kScan;
  std::unique_ptr<storage::RangeCursor> cursor_;
  std::deque<Entry> entries_;  // a heap with the newest on top, followed by the sorted entries
  ptrdiff_t heap_size_ = 0;    // during the sort
  uint64_t memory_ = 0;
  std::optional<Entry> last_handed_out_;
  std::optional<Entry> first_left_out_;  // by this scan
};

}  // namespace keelson::server
