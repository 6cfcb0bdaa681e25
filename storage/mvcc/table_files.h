// Writes sorted records into table files, and adds all of them to a database in one atomic step.
// Nothing else writes to RocksDB: its memtables stay empty. One thread at a time.
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "storage/mvcc/rocks_db.h"

namespace keelson::storage {

class TableFiles {
 public:
  // The files wait in `dir`, where no other TableFiles has any. `db` outlives them.
  TableFiles(RocksDb* db, std::string dir);
  // Removes the files that were not ingested.
  ~TableFiles();
  TableFiles(const TableFiles&) = delete;
  TableFiles& operator=(const TableFiles&) = delete;

  // Removes what a crash has left in the database's own directory.
  static void RemoveLeftovers(const RocksDb& db);

  // `produce` gives the records of `family` to its sink, in key order. The next call may go on with
  // the same family, in new files.
  absl::Status Write(Family family, absl::FunctionRef<absl::Status(RecordSink)> produce,
                     Longevity longevity = Longevity::kShort);
  // The records are durable when it returns. After an error, a new start has all of them or none.
  absl::Status Ingest();

 private:
  RocksDb* const db_;
  const std::string dir_;
  std::vector<rocksdb::IngestExternalFileArg> tables_;
};

}  // namespace keelson::storage
