// Reads one state of the store, from the write buffer and the files. Any thread; see ReadView for
// errors.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "storage/mvcc/codec.h"
#include "storage/mvcc/version.h"
#include "storage/mvcc/write_buffer.h"

namespace keelson::storage {

// One change, during its visit.
struct HistoryRecord {
  Revision revision;
  UndoHead head;
  const BufferedChange* buffered = nullptr;
  std::string_view stored = {};  // its bytes, unless it is buffered

  uint64_t bytes() const;
};

// Owns nothing: the buffer and the layer of its active generation must outlive the reader.
class RecordReader final : public UndoSource {
 public:
  // Reads the keys up to `revision`, and the other records as they are now. Made by the writer.
  explicit RecordReader(WriteBuffer* buffer, int64_t revision = kNewest.main)
      : buffer_(buffer),
        layer_(buffer->active().records.get()),
        writes_(layer_->writes()),
        bound_{revision, INT64_MAX} {}

  // The newest version of `key`, which may be a tombstone or null. kFill leaves it in the cache.
  enum class Cache { kFill, kLeave };
  absl::StatusOr<VersionPtr> ReadLatest(std::string_view key, Cache cache = Cache::kLeave) const;
  absl::StatusOr<VersionPtr> ReadUndo(Revision superseded_by, std::string_view key) const override;
  // See ReadView::Fetch.
  size_t Fetch(std::span<const std::string_view> keys) const;
  // Any version that this class returns may lack its value. This reads it. `version` may be null.
  absl::StatusOr<VersionPtr> Complete(VersionPtr version) const;
  // The pair at `bound` of the key whose newest version is `newest`; null if there is none.
  absl::StatusOr<KeyValuePtr> PairAt(VersionPtr newest, Revision bound = kNewest) const;
  // The record of any family but "latest".
  absl::StatusOr<std::optional<std::string>> Get(Family family, std::string_view key) const;

  // Shows the changes from `*next` to the end of revision `last`. Returns false if `visit` has
  // refused one by returning false; `*next` is then that one.
  using HistoryVisitor = absl::FunctionRef<absl::StatusOr<bool>(const HistoryRecord&)>;
  absl::StatusOr<bool> VisitHistory(Revision* next, int64_t last, HistoryVisitor visit) const;
  absl::StatusOr<VersionPtr> ReplacedBy(const HistoryRecord& record) const;

  absl::Status Damaged(std::string_view what) const;
  RocksDb& db() const { return buffer_->db(); }

 private:
  friend class MergedScan;

  absl::StatusOr<bool> VisitStored(Revision* next, Revision end, HistoryVisitor visit) const;

  WriteBuffer* buffer_;
  const RecordLayer* layer_;
  uint64_t writes_;
  Revision bound_;
};

}  // namespace keelson::storage
