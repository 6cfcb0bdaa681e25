// Keeps the records of a batch that is too large for memory, in a buffer and a database of their
// own.
//
//   changes, Set, Settle --> Export: sorted table files --> Ingest: the store takes them all at
// once
//
// Until Ingest the store has nothing of them, so an abort or a crash only leaves a directory to
// remove. One thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "storage/mvcc/record_reader.h"
#include "storage/mvcc/rocks_db.h"
#include "storage/mvcc/table_files.h"
#include "storage/mvcc/write_buffer.h"

namespace keelson::storage {

class Spill {
 public:
  // `store` outlives it. It takes at most about `room` bytes of the disk.
  static absl::StatusOr<std::unique_ptr<Spill>> Open(RocksDb* store, uint64_t room);
  // Removes what a crash has left.
  static void RemoveFiles(const RocksDb& store);
  ~Spill();

  // Takes the changes of keys. To this buffer, every key is new.
  WriteBuffer* buffer() const { return buffer_.get(); }
  // Takes a record of the other families. Without a `value`, it is a deletion.
  using Value = std::optional<std::string_view>;
  void Set(Family family, std::string_view key, Value value);
  // Moves the records to the disk if they are many. `undo_bytes` is the size of all its history.
  absl::Status Settle(uint64_t undo_bytes);
  // False if the disk lacks the room. The records then stay in memory, and only CopyTo is left.
  bool fits() const { return fits_; }

  // Valid until the next Settle.
  RecordReader reader() const { return RecordReader(buffer_.get()); }
  // Returns what Set was given, from the value that reader() shows.
  static Value Decode(std::string_view stored);
  absl::Status ForEach(Family family, RecordSink visit) const;
  absl::Status ForEachChange(absl::FunctionRef<absl::Status(const HistoryRecord&)> visit) const;

  // Copies the changes and the attachments of leases.
  absl::Status CopyTo(WriteBuffer* out) const;
  // Nothing can be read or added afterwards.
  absl::Status Export();
  // REQUIRES: Export has succeeded, and the store's buffer is empty.
  absl::Status Ingest() { return tables_.Ingest(); }

 private:
  Spill(RocksDb* store, uint64_t room);
  absl::Status ExportUndo(RecordSink sink) const;

  RocksDb* const store_;
  const uint64_t room_;
  std::unique_ptr<WriteBuffer> buffer_;
  uint64_t flushed_bytes_ = 0;
  uint64_t flushed_undo_bytes_ = 0;
  bool fits_ = true;
  TableFiles tables_;
};

}  // namespace keelson::storage
