#include "storage/mvcc/spill.h"

#include <utility>

#include "base/check.h"
#include "base/try.h"
#include "storage/mvcc/flush.h"
#include "storage/mvcc/merged_scan.h"

namespace keelson::storage {
namespace {

std::string SpillDirectory(const RocksDb& store) { return store.options().dir + "/spill"; }

}  // namespace

Spill::Spill(RocksDb* store, uint64_t room)
    : store_(store), room_(room), tables_(store, SpillDirectory(*store)) {}

absl::StatusOr<std::unique_ptr<Spill>> Spill::Open(RocksDb* store, uint64_t room) {
  RemoveFiles(*store);
  std::unique_ptr<Spill> spill(new Spill(store, room));
  MvccOptions options;
  options.fs = store->options().fs;
  options.dir = SpillDirectory(*store);
  options.manual_background = true;
  options.block_cache_bytes = 8 << 20;
  options.recent_bytes = 0;
  options.compact_at_l0_files = 8;
  KEELSON_TRY_VALUE(db, RocksDb::Open(options, /*read_only=*/false));
  KEELSON_TRY_VALUE(old, db->Get(kMeta, kStateKey));
  if (old) return absl::DataLossError(db->Describe("old files cannot be removed"));
  spill->buffer_ = std::make_unique<WriteBuffer>(std::move(db));
  // The state record marks this database as used. The commit replaces it.
  spill->Set(kMeta, kStateKey, "");
  return spill;
}

void Spill::RemoveFiles(const RocksDb& store) { store.RemoveFiles(SpillDirectory(store), ""); }

Spill::~Spill() {
  buffer_ = nullptr;
  RemoveFiles(*store_);
}

// A deletion must stay visible until the export. It is an empty value, and other values have one
// more byte in front.
void Spill::Set(Family family, std::string_view key, Value value) {
  buffer_->active().records->Set(family, key, value ? std::string("+").append(*value) : "");
}

Spill::Value Spill::Decode(std::string_view stored) {
  return stored.empty() ? Value() : stored.substr(1);
}

absl::Status Spill::Settle(uint64_t undo_bytes) {
  const Generation& active = buffer_->active();
  const uint64_t unflushed = active.newest_bytes + active.records->bytes() + undo_bytes -
                             flushed_undo_bytes_ - active.older_value_bytes;
  // The records are on the disk twice during the export, and their tables add to that.
  fits_ = flushed_bytes_ + unflushed <= room_ / 3;
  const uint64_t memory = unflushed + active.older_value_bytes - active.absent_value_bytes +
                          active.changes.size() * 2 * kBufferOverheadBytes;
  if (!fits_ || memory < store_->options().spill_bytes) return absl::OkStatus();
  flushed_bytes_ += unflushed;
  flushed_undo_bytes_ = undo_bytes;
  buffer_->Freeze();
  KEELSON_TRY(FlushFrozen(*buffer_, /*bound=*/-1));
  buffer_->Release(SIZE_MAX);
  // RocksDB asks again and again for a compaction that has found no room.
  while (buffer_->db().env().RunOneCompaction()) KEELSON_TRY(buffer_->db().CheckFlush());
  return absl::OkStatus();
}

absl::Status Spill::ForEach(Family family, RecordSink visit) const {
  if (family == kUndo) return ExportUndo(visit);
  MergedScan scan(reader(), family, KeyRange::All());
  for (scan.Pause();;) {
    KEELSON_TRY_VALUE(has_record, scan.Next());
    if (!has_record) return absl::OkStatus();
    KEELSON_TRY(visit(scan.key(), family == kLatest ? scan.value() : Decode(scan.value())));
  }
}

absl::Status Spill::ForEachChange(
    absl::FunctionRef<absl::Status(const HistoryRecord&)> visit) const {
  const auto take = [visit](const HistoryRecord& record) -> absl::StatusOr<bool> {
    KEELSON_TRY(visit(record));
    return true;
  };
  Revision next;
  return reader().VisitHistory(&next, kNewest.main - 1, take).status();
}

absl::Status Spill::ExportUndo(RecordSink sink) const {
  return ForEachChange([sink](const HistoryRecord& record) {
    if (record.buffered == nullptr) return sink(UndoKey(record.revision), record.stored);
    std::string encoded;
    EncodeUndo(record.head, record.buffered->replaced.get(), &encoded);
    return sink(UndoKey(record.revision), encoded);
  });
}

absl::Status Spill::CopyTo(WriteBuffer* out) const {
  const RecordReader records = reader();
  const auto copy = [&](const HistoryRecord& record) -> absl::Status {
    const UndoHead& head = record.head;
    KEELSON_TRY_VALUE(replaced, records.ReplacedBy(record));
    KEELSON_TRY_VALUE(newest, records.ReadLatest(head.key));
    KEELSON_TRY_VALUE(now, FindVersion(records, std::move(newest), record.revision));
    if (now == nullptr) return records.Damaged("a record is missing");
    BufferedChange change{std::move(now), std::move(replaced), head.bytes_before, head.time_ms};
    if (!head.author.empty()) change.author = std::make_shared<std::string>(head.author);
    out->Add(std::move(change), !head.previous_live);
    return absl::OkStatus();
  };
  KEELSON_TRY(ForEachChange(copy));
  return ForEach(kLeaseKeys, [out](std::string_view key, Value value) {
    out->active().records->Set(kLeaseKeys, key, std::optional<std::string>(value));
    return absl::OkStatus();
  });
}

absl::Status Spill::Export() {
  KEELSON_CHECK(fits_, "the disk has room for the tables");
  for (const Family family : {kMeta, kLatest, kUndo, kLeases, kLeaseKeys})
    KEELSON_TRY(tables_.Write(family, [&](RecordSink sink) { return ForEach(family, sink); }));
  buffer_ = nullptr;
  return absl::OkStatus();
}

}  // namespace keelson::storage
