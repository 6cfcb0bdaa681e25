// Keeps the records of a batch that is too large for memory, in a database of their own.
//
//   Add* --> Export: sorted table files --> Ingest: the store takes them all in one step
//
// Until Ingest the store has nothing of them, so an abort or a crash only leaves a directory to
// remove. One thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "rocksdb/write_batch.h"
#include "storage/mvcc/record_reader.h"
#include "storage/mvcc/rocks_db.h"

namespace keelson::storage {

class Spill {
 public:
  // `store` outlives it. It takes at most about `room` bytes of the disk.
  static absl::StatusOr<std::unique_ptr<Spill>> Open(RocksDb* store, uint64_t room);
  // Removes what a crash has left.
  static void RemoveFiles(const RocksDb& store);
  ~Spill();

  // `records` are encoded for the store. They replace earlier ones.
  absl::Status Add(const rocksdb::WriteBatch& records);
  // False if the disk lacks the room. The records then stay in memory, and only CopyTo is left.
  bool fits() const { return fits_; }

  RecordReader reader() const { return {db_.get(), nullptr, &none_held_, 0}; }
  // Decodes a value that an iterator of reader() shows. Returns nothing for a deletion.
  using Value = std::optional<std::string_view>;
  static Value Decode(Family family, std::string_view stored);
  absl::Status ForEach(Family family,
                       absl::FunctionRef<absl::Status(std::string_view key, Value)> visit) const;

  absl::Status CopyTo(rocksdb::WriteBatch* out) const;
  // Nothing can be read or added afterwards.
  absl::Status Export();
  // REQUIRES: Export has succeeded, and the store's memtables are empty.
  absl::Status Ingest();

 private:
  Spill(RocksDb* store, uint64_t room) : store_(store), room_(room) {}
  absl::Status Flush();
  absl::Status ExportFamily(Family family);

  RocksDb* const store_;
  const uint64_t room_;
  const HeldVersions none_held_{0};
  std::shared_ptr<RocksDb> db_;
  uint64_t bytes_ = 0;
  uint64_t flushed_bytes_ = 0;
  bool fits_ = true;
  std::vector<rocksdb::IngestExternalFileArg> tables_;
};

}  // namespace keelson::storage
