// The unflushed writes of one generation to the families without a history: meta, leases and
// lease_keys. A view is a layer and a number of its writes, so it keeps the layer beyond the flush.
//
//   layer --> the layer before it, until that is flushed --> a snapshot of the files
//
// One thread writes, and any thread reads.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/statusor.h"
#include "storage/mvcc/rocks_db.h"

namespace keelson::storage {

// What memory knows about a key.
struct BufferedRecord {
  std::string key = {};
  bool is_written = false;                // False: the layers below decide.
  std::optional<std::string> value = {};  // Nothing: the record is deleted.
};

class RecordLayer {
 public:
  static constexpr uint64_t kAllWrites = UINT64_MAX;

  struct Below {
    std::shared_ptr<const RecordLayer> layer;  // may be null
    SnapshotPtr files;
  };

  explicit RecordLayer(Below below) : below_(std::move(below)) {}

  // These three are for the writer. Without a `value`, the record is deleted.
  void Set(Family family, std::string_view key, std::optional<std::string> value);
  uint64_t writes() const { return writes_; }
  uint64_t bytes() const { return bytes_; }

  // Both read the layer as it was after `writes` writes. They fail with Unavailable after Expire.
  absl::StatusOr<BufferedRecord> Find(Family family, std::string_view key, uint64_t writes) const;
  // Appends the first `limit` records of `range`.
  absl::Status List(Family family, const KeyRange& range, uint64_t writes, size_t limit,
                    std::vector<BufferedRecord>* out) const;
  // Shows the newest records in key order. REQUIRES: nobody writes any more.
  absl::Status ForEach(Family family, RecordSink visit) const;

  Below below() const;
  // `files` have everything before this layer, and nothing else.
  void Rebase(SnapshotPtr files);
  // The files as the flush of this generation has left them; null until then.
  SnapshotPtr flushed() const;
  void SetFlushed(SnapshotPtr files);
  // Frees the records although views may ask for them.
  void Expire();
  // Whoever holds this beyond the last view frees the records, which would take the loop too long.
  std::shared_ptr<const void> memory() const { return records_; }

 private:
  struct Write {
    uint64_t number = 0;
    std::optional<std::string> value;
  };
  using Writes = absl::InlinedVector<Write, 1>;
  using Records = std::array<std::map<std::string, Writes, std::less<>>, kFamilies>;

  static BufferedRecord AsOf(const Writes& all, uint64_t writes);

  uint64_t writes_ = 0;
  uint64_t bytes_ = 0;
  mutable std::mutex mutex_;  // guards all below
  const std::shared_ptr<Records> records_ = std::make_shared<Records>();
  Below below_;
  SnapshotPtr flushed_;
  absl::Status expiry_;
};

}  // namespace keelson::storage
