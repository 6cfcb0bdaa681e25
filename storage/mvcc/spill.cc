#include "storage/mvcc/spill.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/try.h"
#include "rocksdb/sst_file_writer.h"
#include "storage/mvcc/rocks_fs.h"

namespace keelson::storage {
namespace {

constexpr Family kAllFamilies[] = {kMeta, kLatest, kUndo, kLeases, kLeaseKeys};

std::string SpillDirectory(const RocksDb& store) { return store.options().dir + "/spill"; }

// A deletion must stay visible until the export. In these families it is an empty value, and other
// values have one more byte in front.
bool HasDeletions(Family family) { return family != kLatest && family != kUndo; }

class SpillEncoder : public rocksdb::WriteBatch::Handler {
 public:
  SpillEncoder(const RocksDb& store, const RocksDb& spill, rocksdb::WriteBatch* out)
      : store_(store), spill_(spill), out_(out) {}

  rocksdb::Status PutCF(uint32_t id, const rocksdb::Slice& key,
                        const rocksdb::Slice& value) override {
    const Family family = FamilyOf(id);
    if (!HasDeletions(family)) return out_->Put(spill_.family(family), key, value);
    return out_->Put(spill_.family(family), key, std::string("+").append(ToView(value)));
  }

  rocksdb::Status DeleteCF(uint32_t id, const rocksdb::Slice& key) override {
    KEELSON_CHECK(HasDeletions(FamilyOf(id)), "a commit deletes no version");
    return out_->Put(spill_.family(FamilyOf(id)), key, "");
  }

 private:
  Family FamilyOf(uint32_t id) const {
    for (const Family family : kAllFamilies) {
      if (store_.family(family)->GetID() == id) return family;
    }
    KEELSON_CHECK(false, "a record belongs to a family of the store");
    return kMeta;
  }

  const RocksDb& store_;
  const RocksDb& spill_;
  rocksdb::WriteBatch* const out_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Spill>> Spill::Open(RocksDb* store, uint64_t room) {
  RemoveFiles(*store);
  std::unique_ptr<Spill> spill(new Spill(store, room));
  MvccOptions options;
  options.fs = store->options().fs;
  options.dir = SpillDirectory(*store);
  options.manual_background = true;
  options.block_cache_bytes = 8 << 20;
  options.compact_at_l0_files = 8;
  KEELSON_TRY_VALUE(db, RocksDb::Open(options, /*read_only=*/false));
  spill->db_ = std::move(db);
  KEELSON_TRY_VALUE(old, spill->db_->Get({}, kMeta, kStateKey));
  if (old) return absl::DataLossError(spill->db_->Describe("old files cannot be removed"));
  // The state record marks this database as used. The commit replaces it.
  rocksdb::WriteBatch mark;
  mark.Put(store->family(kMeta), ToSlice(kStateKey), "");
  KEELSON_TRY(spill->Add(mark));
  return spill;
}

// What cannot be removed now is removed by the next call.
void Spill::RemoveFiles(const RocksDb& store) {
  // The store's own file system deletes nothing if it was opened on a full disk.
  FileSystem* const disk = store.options().fs;
  const auto fs = disk != nullptr ? MakeRocksFileSystem(disk) : rocksdb::FileSystem::Default();
  const std::string dir = SpillDirectory(store);
  std::vector<std::string> names;
  if (!fs->GetChildren(dir, {}, &names, nullptr).ok()) return;
  for (const std::string& name : names) {
    fs->DeleteFile(absl::StrCat(dir, "/", name), {}, nullptr).PermitUncheckedError();
  }
  fs->DeleteDir(dir, {}, nullptr).PermitUncheckedError();
}

Spill::~Spill() {
  db_ = nullptr;
  RemoveFiles(*store_);
}

absl::Status Spill::Add(const rocksdb::WriteBatch& records) {
  rocksdb::WriteBatch own(records.GetDataSize());
  SpillEncoder encoder(*store_, *db_, &own);
  KEELSON_TRY(FromRocks(records.Iterate(&encoder), db_->Describe("write")));
  KEELSON_TRY(db_->Write(&own));
  bytes_ += own.GetDataSize();
  // The records are on the disk twice during the export, and their tables add to that.
  fits_ = bytes_ <= room_ / 3;
  const bool is_due = fits_ && bytes_ - flushed_bytes_ >= store_->options().spill_bytes;
  return is_due ? Flush() : absl::OkStatus();
}

absl::Status Spill::Flush() {
  flushed_bytes_ = bytes_;
  KEELSON_TRY(db_->FlushHere());
  while (db_->env().RunOneCompaction()) {
  }
  return absl::OkStatus();  // A failed compaction leaves its input in place.
}

Spill::Value Spill::Decode(Family family, std::string_view stored) {
  if (!HasDeletions(family)) return stored;
  return stored.empty() ? Value() : stored.substr(1);
}

absl::Status Spill::ForEach(Family family,
                            absl::FunctionRef<absl::Status(std::string_view, Value)> visit) const {
  const auto it = reader().Iterate(family, nullptr, /*bulk=*/true);
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    KEELSON_TRY(visit(ToView(it->key()), Decode(family, ToView(it->value()))));
  }
  return db_->CheckRead(it->status(), "read");
}

absl::Status Spill::CopyTo(rocksdb::WriteBatch* out) const {
  for (const Family family : kAllFamilies) {
    KEELSON_TRY(ForEach(family, [&](std::string_view key, Value value) {
      return FromRocks(value ? out->Put(store_->family(family), ToSlice(key), ToSlice(*value))
                             : out->Delete(store_->family(family), ToSlice(key)),
                       "copy a large change");
    }));
  }
  return absl::OkStatus();
}

absl::Status Spill::Export() {
  KEELSON_CHECK(fits_, "the disk has room for the tables");
  for (const Family family : kAllFamilies) KEELSON_TRY(ExportFamily(family));
  db_ = nullptr;
  return absl::OkStatus();
}

absl::Status Spill::ExportFamily(Family family) {
  rocksdb::IngestExternalFileArg tables;
  tables.column_family = store_->family(family);
  tables.options.move_files = true;
  tables.options.allow_blocking_flush = false;  // No thread would run that flush.
  tables.options.write_global_seqno = false;    // It would break the checksum of the properties.
  std::vector<std::string>& files = tables.external_files;
  const rocksdb::Options options = store_->db().GetOptions(tables.column_family);
  rocksdb::SstFileWriter writer(rocksdb::EnvOptions(options), options, tables.column_family,
                                /*invalidate_page_cache=*/false);
  bool is_open = false;
  const auto write = [&](std::string_view key, Value value) {
    if (!is_open) {
      files.push_back(absl::StrCat(SpillDirectory(*store_), "/table-", family, "-", files.size()));
      KEELSON_TRY(FromRocks(writer.Open(files.back()), files.back()));
    }
    KEELSON_TRY(
        FromRocks(value ? writer.Put(ToSlice(key), ToSlice(*value)) : writer.Delete(ToSlice(key)),
                  files.back()));
    is_open = writer.FileSize() < store_->options().file_bytes;
    return is_open ? absl::OkStatus() : FromRocks(writer.Finish(), files.back());
  };
  KEELSON_TRY(ForEach(family, write));
  if (is_open) KEELSON_TRY(FromRocks(writer.Finish(), files.back()));
  if (!files.empty()) tables_.push_back(std::move(tables));
  return absl::OkStatus();
}

absl::Status Spill::Ingest() {
  KEELSON_CHECK(db_ == nullptr, "the records were exported");
  return FromRocks(store_->db().IngestExternalFiles(tables_),
                   store_->Describe("add the files of a large change"));
}

}  // namespace keelson::storage
