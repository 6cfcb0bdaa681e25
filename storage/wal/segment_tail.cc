#include "storage/wal/segment_tail.h"

#include <string>
#include <string_view>

#include "base/check.h"
#include "storage/wal/segment_chain.h"
#include "storage/wal/segment_reader.h"

namespace keelson::storage {
namespace {

// Only the write may report a full disk: a failed sync is never retried.
absl::Status OverwriteDurably(File& file, uint64_t offset, std::string_view bytes) {
  if (auto status = file.WriteAt(offset, bytes); !status.ok()) return status;
  const absl::Status synced = file.DataSync();
  return absl::IsResourceExhausted(synced) ? absl::DataLossError(synced.message()) : synced;
}

}  // namespace

absl::StatusOr<bool> HasUnwrittenTail(const Segment& segment, uint64_t end) {
  KEELSON_CHECK(end > kAreaOffset && end % kWalSectorBytes == 0, "a group ends on a sector");
  SegmentReader reader(&segment, kRecoveryWindowBytes);
  for (uint64_t at = end; at < segment.header.area_end(); at += kWalSectorBytes) {
    absl::StatusOr<bool> unwritten = reader.HoldsOldContent(at);
    if (!unwritten.ok() || !*unwritten) return unwritten;
  }
  return end < segment.header.area_end();
}

absl::Status RewriteGroup(Segment& segment, uint64_t begin, uint64_t end) {
  KEELSON_CHECK(kAreaOffset <= begin && begin < end && end <= segment.header.area_end(),
                "a group lies in the area");
  const uint64_t from = begin == kAreaOffset ? kStampOffset : begin;
  std::string bytes(end - from, '\0');
  const absl::StatusOr<size_t> got = segment.file->ReadAt(from, bytes.size(), bytes.data());
  if (!got.ok()) return got.status();
  if (*got != bytes.size()) return WalDamage(segment, from + *got, "the file became shorter");
  return OverwriteDurably(*segment.file, from, bytes);
}

absl::Status TrimSegment(Segment& segment, uint64_t end) {
  KEELSON_CHECK(end > kAreaOffset && end <= segment.header.area_end(), "a group ends in the area");
  if (segment.file_bytes - end < segment.file_bytes / 4) return absl::OkStatus();
  SegmentHeader header = segment.header;
  header.area_bytes = end - kAreaOffset;
  header.has_table = false;  // every remaining sector belongs to a group
  header.table_checksum = 0;
  // The header goes first: a file may be longer than its header says, but not shorter.
  const std::string copies = EncodeHeaderPage(header).substr(0, 2 * kSegmentHeaderBytes);
  absl::Status status = OverwriteDurably(*segment.file, 0, copies);
  if (status.ok()) status = segment.file->Truncate(end);
  if (!status.ok()) return absl::IsResourceExhausted(status) ? absl::OkStatus() : status;
  segment.header = header;
  segment.file_bytes = end;
  return absl::OkStatus();
}

}  // namespace keelson::storage
