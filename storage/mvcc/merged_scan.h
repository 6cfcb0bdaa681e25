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
  bool is_positioned() const { return is_positioned_; }

  // Goes on with another range, which is cheaper than another scan.
  void Restart(KeyRange range);
  // Lets go of the files. From now on, the scan leaves the block cache to others.
  void Pause();

 private:
  void Open(uint64_t max_hidden);
  absl::Status MoveInFiles();
  absl::Status FillPage();
  bool IsOutdated() const;
  absl::StatusOr<Found> TakeNext();
  absl::StatusOr<Found> ShowLatest(bool is_in_files);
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
  bool is_positioned_ = false;
  bool has_shown_file_ = false;              // `files_` is at the record before `rest_`.
  std::optional<std::string> hidden_until_;  // `files_` has given up among deletions, before this.

  std::vector<BufferedRecord> page_;  // the next keys of the buffer, the nearest last
  size_t page_size_ = 0;              // of the next page; 0: there is none

  std::string_view value_;
  VersionPtr version_;  // One of these two holds `value_`, unless `files_` does.
  std::string copy_;
  uint64_t passed_ = 0;
};

}  // namespace keelson::storage
