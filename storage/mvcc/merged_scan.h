// Walks the records of a family in key order, as they are in the state of a reader: those of the
// files, merged with those of the write buffer. It does not serve "undo". One thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "storage/mvcc/record_reader.h"

namespace keelson::storage {

class MergedScan {
 public:
  enum class Found { kRecord, kNothing, kEnd };

  MergedScan(RecordReader reader, Family family, KeyRange range)
      : reader_(std::move(reader)), family_(family), rest_(std::move(range)) {}
  MergedScan(const MergedScan&) = delete;
  MergedScan& operator=(const MergedScan&) = delete;

  // Does a bounded amount of work. A record is valid until the next call.
  absl::StatusOr<Found> Step();
  // The usual step of a long range, which is much cheaper: to a key of the files that exists, and
  // that nothing has changed. If it returns false, the scan has not moved on.
  bool StepInFiles();
  // Like Step, but looks only at the key `at`, which spares the seek. The scan goes on behind it.
  absl::StatusOr<Found> Probe(std::string at);
  // Steps to the next record, however long that takes. Returns false at the end.
  absl::StatusOr<bool> Next();
  // Shows each record until `visit` returns false. Returns whether the range has ended.
  using Visitor = absl::FunctionRef<absl::StatusOr<bool>(std::string_view key, std::string_view)>;
  absl::StatusOr<bool> Visit(Visitor visit);

  std::string_view key() const { return {rest_.begin.data(), rest_.begin.size() - 1}; }
  std::string_view value() const { return value_; }
  // The record of "latest", decoded.
  absl::StatusOr<VersionPtr> version() const;
  // After kNothing: about how many remains of deleted records the step has passed.
  uint64_t passed() const { return passed_; }
  const KeyRange& rest() const { return rest_; }
  // Whether the next Step needs no seek.
  bool is_positioned() const { return position_ != Position::kNone; }

  // Goes on with another range, which is cheaper than another scan.
  void Restart(KeyRange range);
  // Lets go of the files. From now on, the scan leaves the block cache to others.
  void Pause();

 private:
  // Where `files_` is.
  enum class Position {
    kNone,
    kShown,    // at the record before `rest_`
    kMoved,    // at the next record, or it has stopped for a reason that is not known yet
    kChecked,  // at the next record, at the end, or before `hidden_until_`
  };

  void Open(uint64_t max_hidden);
  absl::Status MoveInFiles();
  absl::Status FillPage();
  absl::Status ListLayers();
  bool has_page() const { return !new_keys_.empty() || !written_.empty(); }
  std::string_view next_of_page() const {
    return family_ == kLatest ? new_keys_.back()->key : written_.back().key;
  }
  void DropPage();
  void MoveBehind(std::string_view key);
  bool IsOutdated() const;
  absl::StatusOr<Found> TakeNext();
  absl::StatusOr<Found> ShowLatest(VersionPtr created);
  Found ShowVersion(VersionPtr version);
  Found ShowValue(std::optional<std::string> value);

  const RecordReader reader_;
  const Family family_;
  KeyRange rest_;
  bool is_bulk_ = false;

  RecordLayer::Below below_;  // For "latest", `files` is set only if the buffer has nothing to add.
  uint64_t opened_at_ = 0;    // WriteBuffer::flushes
  rocksdb::Slice upper_bound_;
  std::unique_ptr<rocksdb::Iterator> files_;
  Position position_ = Position::kNone;
  std::optional<std::string> hidden_until_;  // `files_` has given up among deletions, before this.

  // The page has the next keys of the buffer, the nearest last.
  std::vector<VersionPtr> new_keys_;     // the page of "latest"
  std::vector<BufferedRecord> written_;  // the page of any other family
  size_t page_size_ = 0;                 // of the next page; 0: there is none

  std::string_view value_;
  VersionPtr version_;  // One of these two holds `value_`, unless `files_` does.
  std::string copy_;
  uint64_t passed_ = 0;
};

}  // namespace keelson::storage
