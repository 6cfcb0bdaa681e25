// The part of Wal that makes a recovered log writable: README.md, "What a start writes".
#include <utility>

#include "base/check.h"
#include "storage/wal/segment_tail.h"
#include "storage/wal/wal.h"

namespace keelson::storage {

absl::Status Wal::Resume(RecoveredLog& log) {
  KEELSON_CHECK(log.ends.size() == segments_.size(), "every segment of the log has an end");
  const absl::StatusOr<bool> appends = ReopenLastSegment(log);
  if (!appends.ok()) return appends.status();
  absl::Status written = WriteFirstGroup(log, /*new_segment=*/!*appends);
  const bool waits = absl::IsResourceExhausted(written) && !segments_.empty();
  if (!written.ok() && !waits) return written;
  // Until the last group is durable, the files that it supersedes must stay.
  repeat_waits_ = waits && !*appends && !log.last_is_proven;
  unreplaced_last_ = index_.last();
  for (std::shared_ptr<Segment>& segment : log.unused) {
    if (!repeat_waits_ || segment->is_recyclable) Retire(std::move(segment));
  }
  for (size_t i = 0; i < log.ends.size() && i + 1 < segments_.size() && !repeat_waits_; ++i) {
    if (auto status = TrimSegment(*segments_[i], log.ends[i]); !status.ok()) return status;
  }
  return absl::OkStatus();
}

// Returns whether the log continues in its last segment. If so, its last group is durable.
absl::StatusOr<bool> Wal::ReopenLastSegment(const RecoveredLog& log) {
  if (segments_.empty()) return false;
  Segment& segment = *segments_.back();
  write_offset_ = segment.header.area_end();
  if (!options_.append_at_open || log.cut_torn_tail) return false;
  const uint64_t end = log.ends.back();
  absl::StatusOr<bool> unwritten = HasUnwrittenTail(segment, end);
  if (!unwritten.ok() || !*unwritten) return unwritten;
  if (!log.last_is_proven) {
    absl::Status status = RewriteGroup(segment, end - PadToSector(log.last_group.bytes), end);
    if (absl::IsResourceExhausted(status)) return false;
    if (!status.ok()) return status;
  }
  if (options_.direct) segment.direct = fs_->OpenDirect(segment.path());
  write_offset_ = end;
  return true;
}

// Returns what the unproven group `group` contains, so that it can be written again.
absl::StatusOr<PendingGroup> Wal::Repetition(const GroupFrame& group) {
  PendingGroup again;
  again.resets_log = group.resets_log;
  again.prev = group.prev;
  raft::Index next = group.prev.index.Next();
  while (group.entries > again.entries.size()) {
    auto entries = Read(next, index_.last().Next(), kMaxGroupBytes);
    if (!entries.ok()) return entries.status();
    for (raft::Entry& entry : *entries) again.entries.push_back(std::move(entry));
    next = again.entries.back().index.Next();
  }
  KEELSON_CHECK(again.entries.size() == group.entries, "the last group ends with the last entry");
  return again;
}

// On a full disk the group waits for the next TakeWrite, as any other group does.
absl::Status Wal::WriteFirstGroup(const RecoveredLog& log, bool new_segment) {
  PendingGroup first;
  follows_ = log.last_group.number;
  if (new_segment && !log.last_is_proven) {
    auto again = Repetition(log.last_group);
    if (!again.ok()) return again.status();
    first = std::move(*again);
    follows_ = log.last_group.follows;
  }
  durable_group_ = follows_;
  first.needs_write = true;
  std::unique_ptr<WalWrite> job = MakeWrite(std::move(first));
  PlaceWrite(job.get(), new_segment);
  (void)job->Run();
  return WriteDone(std::move(job));
}

}  // namespace keelson::storage
