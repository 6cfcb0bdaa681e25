#include "storage/mvcc/table_files.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "rocksdb/sst_file_writer.h"
#include "rocksdb/table.h"
#include "storage/mvcc/rocks_fs.h"
#include "storage/mvcc/table_guard.h"

namespace keelson::storage {
namespace {

// After a crash, an old file of this name may be a link to a table of the database.
rocksdb::Status OpenAnew(rocksdb::Env& env, const std::string& path,
                         rocksdb::SstFileWriter* writer) {
  const rocksdb::Status removed =
      env.FileExists(path).IsNotFound() ? rocksdb::Status::OK() : env.DeleteFile(path);
  return removed.ok() ? writer->Open(path) : removed;
}

// An ingestion looks up the first key of each file while it holds RocksDB's mutex. The loop needs
// that mutex, so the blocks must be in memory by then.
void WarmUp(const RocksDb& db, Family family, std::string_view key) {
  rocksdb::ReadOptions read = NewReadOptions();
  read.max_skippable_internal_keys = 1;
  const std::unique_ptr<rocksdb::Iterator> it(db.db().NewIterator(read, db.family(family)));
  it->Seek(ToSlice(key));
}

// Until a compaction takes the file, every lookup that misses the cache asks its filter, which is
// fastest in one piece.
rocksdb::Options OptionsOfNewFiles(const RocksDb& db, Family family, Longevity longevity) {
  rocksdb::Options options = db.db().GetOptions(db.family(family));
  if (longevity == Longevity::kShort) options.compression = rocksdb::kNoCompression;
  options.compression_per_level.clear();
  auto table = *options.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
  table.partition_filters = false;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

}  // namespace

TableFiles::TableFiles(RocksDb* db, std::string dir) : db_(db), dir_(std::move(dir)) {}

TableFiles::~TableFiles() {
  for (const rocksdb::IngestExternalFileArg& family : tables_) {
    for (const std::string& path : family.external_files)
      db_->env().DeleteFile(path).PermitUncheckedError();
  }
}

void TableFiles::RemoveLeftovers(const RocksDb& db) {
  db.RemoveFiles(db.options().dir, kIncomingPrefix);
}

absl::Status TableFiles::Write(Family family, absl::FunctionRef<absl::Status(RecordSink)> produce,
                               Longevity longevity) {
  if (db_->options().metadata_in_memory)
    return absl::ResourceExhaustedError(db_->Describe("the store was opened on a full disk"));
  if (tables_.empty() || tables_.back().column_family != db_->family(family))
    tables_.emplace_back();
  rocksdb::IngestExternalFileArg& tables = tables_.back();
  tables.column_family = db_->family(family);
  tables.options.move_files = true;
  tables.options.verify_checksums_before_ingest = true;  // See table_guard.h.
  tables.options.write_global_seqno = false;  // It would break the checksum of the properties.
  // No snapshot reads the history. With a sequence number, RocksDB would write each file once more.
  tables.options.snapshot_consistency = family != kUndo;
  std::vector<std::string>& files = tables.external_files;
  const rocksdb::Options options = OptionsOfNewFiles(*db_, family, longevity);
  rocksdb::SstFileWriter writer(rocksdb::EnvOptions(options), options, tables.column_family,
                                /*invalidate_page_cache=*/false, rocksdb::Env::IO_HIGH);
  bool is_open = false;
  const auto write = [&](std::string_view key, std::optional<std::string_view> value) {
    if (!is_open) {
      WarmUp(*db_, family, key);
      files.push_back(absl::StrCat(dir_, "/", kIncomingPrefix, family, "-", files.size()));
      KEELSON_TRY(FromRocks(OpenAnew(db_->env(), files.back(), &writer), files.back()));
    }
    KEELSON_TRY(
        FromRocks(value ? writer.Put(ToSlice(key), ToSlice(*value)) : writer.Delete(ToSlice(key)),
                  files.back()));
    is_open = writer.FileSize() < db_->options().file_bytes;
    return is_open ? absl::OkStatus() : FromRocks(writer.Finish(), files.back());
  };
  KEELSON_TRY(produce(write));
  if (is_open) KEELSON_TRY(FromRocks(writer.Finish(), files.back()));
  if (files.empty()) tables_.pop_back();
  return absl::OkStatus();
}

// RocksDB reads the existing tables to choose a level, so this can meet damage.
absl::Status TableFiles::Ingest() {
  if (tables_.empty()) return absl::OkStatus();
  KEELSON_TRY(db_->CheckRead(db_->db().IngestExternalFiles(tables_), "flush"));
  tables_.clear();
  return absl::OkStatus();
}

}  // namespace keelson::storage
