#include "kvctl/follow/changes.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "base/bytes.h"

namespace keelson::kvctl::follow {

absl::Status Changes::Spool() {
  constexpr int kMaxBatches = 16;
  for (int i = 0; i < kMaxBatches && watch_error_.ok(); ++i) {
    absl::StatusOr<Revisions> revisions = watches_.Next(absl::ZeroDuration());
    watch_error_ = revisions.status();
    if (!revisions.ok() || revisions->empty()) break;
    KEELSON_TRY(Append(*std::move(revisions)));
  }
  return absl::OkStatus();
}

// A record is its size, and a FollowRevisions.
absl::Status Changes::Append(Revisions revisions) {
  if (spool_ == nullptr) {
    KEELSON_TRY_VALUE(spool, world_.NewScratch());
    spool_ = std::move(spool);
    spool_read_ = 0;
  }
  v1::FollowRevisions batch;
  for (v1::FollowRevision& revision : revisions) *batch.add_revisions() = std::move(revision);
  std::string record;
  AppendLittle(static_cast<uint32_t>(batch.ByteSizeLong()), &record);
  batch.AppendToString(&record);
  return spool_->Append(record);
}

absl::StatusOr<Revisions> Changes::ReadSpooled() {
  Revisions revisions;
  for (size_t bytes = 0; spool_ != nullptr && bytes < kBatchBytes * 3 / 4;) {
    char head[sizeof(uint32_t)] = {};
    KEELSON_TRY(spool_->Read(spool_read_, sizeof(head), head).status());
    std::string record(GetLittle<uint32_t>(head), '\0');
    KEELSON_TRY_VALUE(got, spool_->Read(spool_read_ + sizeof(head), record.size(), record.data()));
    v1::FollowRevisions batch;
    if (got != record.size() || !batch.ParseFromString(record))
      return absl::FailedPreconditionError("a temporary file is damaged");
    std::ranges::move(*batch.mutable_revisions(), std::back_inserter(revisions));
    bytes += record.size();
    spool_read_ += sizeof(head) + record.size();
    if (spool_read_ == spool_->size()) spool_ = nullptr;
  }
  return revisions;
}

absl::StatusOr<Revisions> Changes::Next(absl::Duration timeout) {
  if (spool_ != nullptr) {
    KEELSON_TRY(Spool());
    return ReadSpooled();
  }
  KEELSON_TRY(watch_error_);
  return watches_.Next(timeout);
}

}  // namespace keelson::kvctl::follow
