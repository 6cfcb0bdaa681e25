#include "server/apply/follow_revisions.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/try.h"
#include "proto/keelson/follow.pb.h"
#include "server/apply/lease_book.h"
#include "storage/mvcc/apply_batch.h"

namespace keelson::server {
namespace {

// A grant makes no event, so a put can arrive before its lease. kvctl sets the true TTL later.
constexpr int64_t kProvisionalTtl = 60;

std::string PartName(uint32_t index) { return absl::StrCat("follow_part/", index); }

storage::KeyValueRef PairOfEvent(const mvccpb::KeyValue& copied) {
  storage::KeyValueRef pair;
  pair.key = copied.key();
  pair.value = copied.value();
  pair.create_revision = copied.create_revision();
  pair.mod_revision = copied.mod_revision();
  pair.version = copied.version();
  pair.lease = copied.lease();
  return pair;
}

}  // namespace

void SkipTo(int64_t revision, storage::ApplyBatch& batch) {
  if (revision <= batch.revision()) return;
  batch.EndRequest();
  batch.SkipRevisions(revision - batch.revision());
  batch.BeginRequest();
}

// Finished requests are not taken back, so an entry must prove too large before its first one.
absl::Status RevisionCopier::Weigh(const v1::FollowRevisions& revisions) const {
  if (!batch_.has_work_limit()) return absl::OkStatus();
  for (const v1::FollowRevision& revision : revisions.revisions()) {
    for (const mvccpb::Event& event : revision.events()) {
      if (!event.kv().key().empty()) KEELSON_TRY(batch_.Get(event.kv().key()).status());
    }
  }
  return absl::OkStatus();
}

absl::Status RevisionCopier::Copy(const v1::FollowRevisions& revisions) const {
  KEELSON_TRY(Weigh(revisions));
  batch_.LimitWork(0);
  batch_.KeepInMemory();
  for (const v1::FollowRevision& revision : revisions.revisions()) {
    if (revision.number() <= batch_.revision()) continue;
    const size_t lease_changes = leases_.change_count();
    KEELSON_TRY_VALUE(fits, CopyEvents(revision));
    if (!fits) {
      batch_.AbortRequest();
      leases_.KeepChanges(lease_changes);
      batch_.BeginRequest();
      result_->set_misfit(revision.number());
      break;
    }
    batch_.EndRequest();
    batch_.BeginRequest();
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> RevisionCopier::CopyEvents(const v1::FollowRevision& revision) const {
  const bool is_compacted = revision.compacted();
  if (is_compacted && (!is_copying_ || revision.number() >= kMaxCopiedRevision)) return false;
  if (is_compacted) SkipTo(revision.number() - 1, batch_);
  if (revision.number() != batch_.revision() + 1) return false;
  for (const mvccpb::Event& event : revision.events()) {
    const storage::KeyValueRef pair = PairOfEvent(event.kv());
    if (pair.key.empty()) return false;
    if (event.type() == mvccpb::Event::DELETE) {
      KEELSON_TRY_VALUE(removed, batch_.Delete(pair.key));
      if (removed == nullptr && !is_compacted) return false;
      continue;
    }
    if (pair.version < 1 || pair.create_revision < 1) return false;
    KEELSON_TRY_VALUE(
        put, is_compacted ? batch_.PutCopy(pair) : batch_.Put(pair.key, pair.value, pair.lease));
    if (static_cast<const storage::KeyValueRef&>(*put.now) != pair) return false;
    if (pair.lease == 0) continue;
    KEELSON_TRY_VALUE(lease, batch_.GetLease(pair.lease));
    if (!lease) KEELSON_TRY(leases_.Grant(pair.lease, kProvisionalTtl, batch_));
  }
  return is_compacted || batch_.revision() == revision.number();
}

// Two commands may send the same parts at once. The checksum finds the parts of another revision.
absl::Status RevisionCopier::CopyPart(const v1::FollowPart& part) const {
  if (part.revision() <= batch_.revision()) return absl::OkStatus();
  if (part.index() + 1 < part.count()) {
    batch_.PutMeta(PartName(part.index()), part.bytes());
    return absl::OkStatus();
  }
  std::string whole;
  for (uint32_t index = 0; index < part.index(); ++index) {
    KEELSON_TRY_VALUE(stored, batch_.GetMeta(PartName(index)));
    if (!stored) break;
    whole.append(*stored);
  }
  whole.append(part.bytes());
  v1::FollowRevisions revisions;
  if (Crc32c(whole) != part.checksum() || !revisions.add_revisions()->ParseFromString(whole))
    return absl::AbortedError("keelson: a part of the revision is missing");
  KEELSON_TRY(Copy(revisions));
  for (uint32_t index = 0;; ++index) {
    KEELSON_TRY_VALUE(stored, batch_.GetMeta(PartName(index)));
    if (!stored) return absl::OkStatus();
    batch_.DeleteMeta(PartName(index));
  }
}

}  // namespace keelson::server
