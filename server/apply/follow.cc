#include "server/apply/follow.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "proto/keelson/entry.pb.h"
#include "server/access/access_table.h"
#include "server/apply/cluster_facts.h"
#include "server/apply/errors.h"
#include "server/apply/follow_revisions.h"
#include "server/apply/lease_book.h"
#include "server/apply/mutants.h"
#include "server/apply/request_table.h"
#include "storage/mvcc/apply_batch.h"

namespace keelson::server {
namespace {

bool IsFed(v1::FollowMode mode) {
  return mode == v1::FOLLOW_COPYING || mode == v1::FOLLOW_FOLLOWING || mode == v1::FOLLOW_SWITCHING;
}

bool MayPass(v1::FollowMode from, v1::FollowMode to, bool is_empty) {
  if (from == to) return true;
  switch (from) {
    case v1::FOLLOW_PRIMARY:
      return to == v1::FOLLOW_FENCED || (to == v1::FOLLOW_COPYING && is_empty);
    case v1::FOLLOW_COPYING:
      return to == v1::FOLLOW_FOLLOWING;
    case v1::FOLLOW_FOLLOWING:
      return to == v1::FOLLOW_COPYING || to == v1::FOLLOW_SWITCHING || to == v1::FOLLOW_FORCING;
    case v1::FOLLOW_SWITCHING:
    case v1::FOLLOW_FENCED:
      return to == v1::FOLLOW_PRIMARY || to == v1::FOLLOW_FOLLOWING || to == v1::FOLLOW_FORCING;
    default:
      return to == v1::FOLLOW_PRIMARY;
  }
}

absl::Status NotInThisMode(v1::FollowMode mode) {
  return absl::FailedPreconditionError(
      absl::StrCat("keelson: the request is not valid in the mode ", v1::FollowMode_Name(mode)));
}

absl::Status Pass(const v1::FollowTransition& to, int64_t time_ms, v1::FollowRecord record,
                  const FollowState& state) {
  const v1::FollowMode from = record.mode();
  const int64_t revision = state.batch.revision();
  if (to.revision() != 0 && to.revision() != revision)
    return absl::AbortedError("keelson: the store is at another revision");
  const bool is_empty = revision == 1 && state.access.users().empty();
  if (!MayPass(from, to.mode(), is_empty)) return NotInThisMode(from);
  if (to.mode() == v1::FOLLOW_PRIMARY &&
      (from == v1::FOLLOW_SWITCHING || from == v1::FOLLOW_FORCING)) {
    KEELSON_TRY(state.requests.SkipPast(record.last_beat().source_position(), state.batch));
    if (from == v1::FOLLOW_FORCING) SkipTo(revision + kForcedRevisionJump, state.batch);
  }
  // The beats of an earlier source say nothing of the next one, or of a successor.
  if (!IsFed(from) && (IsFed(to.mode()) || to.mode() == v1::FOLLOW_FENCED)) {
    record.clear_last_beat();
    record.mutable_last_beat()->set_reached_ms(time_ms);
  }
  record.set_mode(to.mode());
  record.set_epoch(record.epoch() + 1);
  *record.mutable_note() = to.note();
  state.facts.SetFollow(record, state.batch);
  return absl::OkStatus();
}

absl::Status Beat(const v1::FollowBeat& beat, v1::FollowRecord record, const FollowState& state,
                  v1::FollowResult* result) {
  // A former primary's records of named writes go in small steps, so that a promotion is quick.
  constexpr uint64_t kRecordsPerBeat = 500;
  KEELSON_TRY(state.requests.Drop(kRecordsPerBeat, state.batch));
  v1::FollowBeat& last = *record.mutable_last_beat();
  if (beat.reached() > last.reached() && beat.reached() <= record.beats()) {
    last.set_reached(beat.reached());
    last.set_reached_ms(beat.reached_ms());
  }
  last.set_source_revision(std::max(last.source_revision(), beat.source_revision()));
  last.set_source_position(std::max(last.source_position(), beat.source_position()));
  record.set_beats(record.beats() + 1);
  result->set_beat(record.beats());
  state.facts.SetFollow(record, state.batch);
  return absl::OkStatus();
}

// A lease that still has keys stays: only the source's revisions delete keys.
absl::Status SetLeases(const v1::FollowLeases& leases, const FollowState& state) {
  state.batch.LimitWork(0);
  for (const v1::FollowLeases::Lease& lease : leases.leases()) {
    if (lease.ttl() > 0) {
      KEELSON_TRY(state.leases.Set(lease.id(), lease.ttl(), state.batch));
      continue;
    }
    KEELSON_TRY_VALUE(known, state.batch.GetLease(lease.id()));
    KEELSON_TRY_VALUE(key, state.batch.NextLeaseKey(lease.id(), {}));
    if (known && !key) KEELSON_TRY(state.leases.Revoke(lease.id(), state.batch));
  }
  return absl::OkStatus();
}

absl::Status EndLeases(const v1::FollowLeases& leases, const FollowState& state) {
  v1::LeaseExpire expire;
  for (const v1::FollowLeases::Lease& lease : leases.leases()) expire.add_id(lease.id());
  return state.leases.Expire(expire, state.batch);
}

// While the keys are copied, the compaction revision may be one that has left no change.
absl::Status CompactTo(int64_t revision, bool is_copying, storage::ApplyBatch& batch) {
  if (revision > batch.revision() && !is_copying) return errors::FutureRevision();
  SkipTo(revision, batch);
  if (revision <= batch.compact_revision()) return absl::OkStatus();
  return batch.SetCompactRevision(revision);
}

absl::Status Feed(const v1::FollowEntry& entry, v1::FollowRecord record, const FollowState& state,
                  v1::FollowResult* result) {
  const bool is_copying = record.mode() == v1::FOLLOW_COPYING;
  const RevisionCopier copier(state.leases, state.batch, is_copying, result);
  switch (entry.change_case()) {
    case v1::FollowEntry::kBeat:
      return Beat(entry.beat(), std::move(record), state, result);
    case v1::FollowEntry::kRevisions:
      return copier.Copy(entry.revisions());
    case v1::FollowEntry::kPart:
      return copier.CopyPart(entry.part());
    case v1::FollowEntry::kLeases:
      return SetLeases(entry.leases(), state);
    case v1::FollowEntry::kCompact:
      return CompactTo(entry.compact(), is_copying, state.batch);
    case v1::FollowEntry::kUsers: {
      const v1::FollowUsers& all = entry.users();
      state.access.TakeOver(all.enabled(), state.access.revision() + 1,
                            {all.users().begin(), all.users().end()},
                            {all.roles().begin(), all.roles().end()}, state.batch);
      return absl::OkStatus();
    }
    default:
      return NotInThisMode(record.mode());
  }
}

}  // namespace

absl::Status CheckFollowEntry(const v1::FollowEntry& entry) {
  constexpr int kMaxLeases = 1000;
  constexpr int64_t kMaxTtl = 9'000'000'000;  // etcd's limit
  const auto has_valid_ttl = [](const v1::FollowLeases::Lease& lease) {
    return lease.id() != 0 && lease.ttl() >= 0 && lease.ttl() <= kMaxTtl;
  };
  const bool is_valid = entry.change_case() != v1::FollowEntry::CHANGE_NOT_SET &&
                        v1::FollowMode_IsValid(entry.transition().mode()) &&
                        entry.leases().leases_size() <= kMaxLeases &&
                        std::ranges::all_of(entry.leases().leases(), has_valid_ttl) &&
                        entry.compact() < kMaxCopiedRevision;
  return is_valid ? absl::OkStatus()
                  : absl::InvalidArgumentError("keelson: the entry to follow is not valid");
}

absl::Status CheckPrimary(const v1::LogEntry& entry, const ClusterFacts& facts) {
  if (facts.follow().is_primary()) return absl::OkStatus();
  if (kMutantFenceAdmitsWrites && facts.follow().mode == FollowMode::kFenced)
    return absl::OkStatus();
  const bool is_of_every_mode = entry.has_follow() || entry.has_alarm() || entry.has_login() ||
                                entry.has_member_attributes() || entry.has_cluster_version() ||
                                entry.request_case() == v1::LogEntry::REQUEST_NOT_SET;
  return is_of_every_mode ? absl::OkStatus() : errors::NotPrimary();
}

absl::Status ApplyFollow(const v1::FollowEntry& entry, int64_t time_ms, const FollowState& state,
                         v1::FollowResult* result) {
  v1::FollowRecord record = state.facts.follow().record();
  if (entry.epoch() != record.epoch())
    return absl::AbortedError("keelson: another command has changed the mode of this cluster");
  if (entry.has_transition()) {
    KEELSON_TRY(Pass(entry.transition(), time_ms, std::move(record), state));
  } else if (entry.has_leases() && record.mode() == v1::FOLLOW_FORCING) {
    KEELSON_TRY(EndLeases(entry.leases(), state));
  } else if (IsFed(record.mode())) {
    KEELSON_TRY(Feed(entry, std::move(record), state, result));
  } else {
    return NotInThisMode(record.mode());
  }
  result->set_revision(state.batch.revision());
  result->set_time_ms(time_ms);
  return absl::OkStatus();
}

}  // namespace keelson::server
