// Walks the records of "latest" or "lease_keys" that may exist at a revision, in key order.
//
// Deleted keys leave tombstones behind, and later RocksDB's own deletions. The scan jumps over
// stretches of them that are known: gaps (gaps.h), and empty buckets of the count index. It
// reports the stretches that it had to pass. One thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "base/try.h"
#include "storage/mvcc/count_index.h"
#include "storage/mvcc/merged_scan.h"
#include "storage/mvcc/slice_meter.h"
#include "storage/mvcc/types.h"

namespace keelson::storage {

// The records of "lease_keys" that belong to `lease`, from the attached key `from` on.
KeyRange AttachmentsOf(int64_t lease, std::string_view from = {});

class LiveScan {
 public:
  struct Source {
    RecordReader reader;
    Family family = kLatest;
    int64_t revision = 0;  // Tombstones above it are shown, because the key may have existed.
    // Returns the counts of "latest" at exactly `revision`. May be empty.
    std::function<const CountTable*()> counts = {};
  };
  using Found = MergedScan::Found;

  LiveScan(Source source, KeyRange range)
      : source_(std::move(source)),
        db_(source_.reader.db()),
        records_(source_.reader, source_.family, std::move(range)) {}

  // Does a bounded amount of work. A record is valid until the next call.
  absl::StatusOr<Found> Step() {
    if (passed_ == 0 && records_.StepInFiles()) return Found::kRecord;
    return StepOrJump();
  }
  std::string_view key() const { return records_.key(); }
  std::string_view value() const { return records_.value(); }
  absl::StatusOr<VersionPtr> version() const { return records_.version(); }

  // Calls `visit`, which returns the bytes that it has read, for each record of one slice. Returns
  // whether the range has ended. No iterator is held afterwards.
  template <typename Visit>
  absl::StatusOr<bool> VisitSlice(SliceMeter meter, Visit visit) {
    for (;;) {
      KEELSON_TRY_VALUE(found, Step());
      if (found == Found::kEnd || meter.UsedUp()) {
        Pause(found);
        return found == Found::kEnd;
      }
      KEELSON_TRY_VALUE(bytes,
                        found == Found::kRecord ? visit(*this) : absl::StatusOr<uint64_t>(0));
      meter.Spend(bytes);
    }
  }

  // Goes on with another range, which is cheaper than another scan.
  void Restart(KeyRange range);

 private:
  absl::StatusOr<Found> StepOrJump();
  std::optional<std::string> FindJump();
  void Pause(Found last);
  void EndStretch(std::string_view end);

  const Source source_;
  const RocksDb& db_;
  MergedScan records_;

  // The stretch without keys that ends where `records_` goes on.
  std::string stretch_begin_;
  uint64_t passed_ = 0;
  uint64_t passed_at_lookup_ = 0;
};

}  // namespace keelson::storage
