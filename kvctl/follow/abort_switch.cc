#include <utility>

#include "kvctl/follow/fence.h"
#include "kvctl/follow/switch.h"

namespace keelson::kvctl::follow {
namespace {

absl::Status TooLateToAbort(const v1::FollowNote& note, SwitchResult* result) {
  result->revision = note.equal_at();
  result->writable = Writable::kTarget;
  return absl::FailedPreconditionError(
      "the switch is complete, and cannot be aborted. To return, let a new etcd or a former "
      "Keelson cluster follow the target, and switch again");
}

// An interrupted command may have left a request for a fence on its way. A new epoch stops it. A
// cluster that refuses the entry, because it is not finalized, refuses that request too.
absl::Status RenewEpoch(Side& primary, v1::FollowRecord* record) {
  const absl::Status status = primary.Pass(record, v1::FOLLOW_PRIMARY, record->note());
  return absl::IsFailedPrecondition(status) ? absl::OkStatus() : status;
}

// The fence is read before the target gives up the switch. A later switch raises a new fence, which
// this command then leaves alone.
absl::Status AbortAtKeelson(Side& source, Side& target, v1::FollowRecord record,
                            SwitchResult* result) {
  if (record.mode() == v1::FOLLOW_PRIMARY && record.note().peer_id() != 0)
    return TooLateToAbort(record.note(), result);
  if (record.mode() != v1::FOLLOW_SWITCHING && record.mode() != v1::FOLLOW_FOLLOWING) {
    return target.Blame(absl::FailedPreconditionError(
        "no switch to this cluster has begun. --endpoints names the target of the switch"));
  }
  source.Expect(record.note());
  KEELSON_TRY_VALUE(fence, ReadFence(source, target.id()));
  result->writable = Writable::kUnknown;
  KEELSON_TRY(target.Pass(&record, v1::FOLLOW_FOLLOWING, source.AsPeer()));
  if (!fence.is_up && fence.obstacle.ok() && !source.is_etcd())
    KEELSON_TRY(RenewEpoch(source, &fence.record));
  KEELSON_TRY(Unfence(source, std::move(fence)));
  KEELSON_TRY_VALUE(after, ReadFence(source, target.id()));
  KEELSON_TRY(after.obstacle);
  if (after.is_up) return absl::AbortedError("another switch has fenced the source again");
  result->writable = Writable::kSource;
  return absl::OkStatus();
}

// This needs nothing of the target, which may be lost.
absl::Status AbortAtSource(Side& source, const v1::FollowStatus& status, SwitchResult* result) {
  v1::FollowRecord record = status.record();
  if (record.mode() == v1::FOLLOW_FENCED && record.note().equal_at() != 0)
    return TooLateToAbort(record.note(), result);
  result->writable = Writable::kUnknown;
  KEELSON_TRY(record.mode() == v1::FOLLOW_FENCED ? source.Pass(&record, v1::FOLLOW_PRIMARY, {})
                                                 : RenewEpoch(source, &record));
  result->writable = Writable::kSource;
  return absl::OkStatus();
}

absl::Status Abort(Side& source, Side& target, SwitchResult* result) {
  const absl::StatusOr<v1::FollowStatus> status = target.ReadStatus();
  if (status.ok() && !target.is_etcd())
    return AbortAtKeelson(source, target, status->record(), result);
  KEELSON_TRY_VALUE(origin, source.ReadStatus());
  const v1::FollowRecord& record = origin.record();
  const bool is_fenced_for_etcd = record.mode() == v1::FOLLOW_FENCED &&
                                  record.note().peer_is_etcd() &&
                                  (target.id() == 0 || target.id() == record.note().peer_id());
  if (is_fenced_for_etcd ||
      (target.is_etcd() && !source.is_etcd() && record.mode() == v1::FOLLOW_PRIMARY))
    return AbortAtSource(source, origin, result);
  KEELSON_TRY(status.status());
  return source.Blame(absl::FailedPreconditionError("no switch from this cluster has begun"));
}

}  // namespace

SwitchResult AbortSwitch(Side& source, Side& target) {
  SwitchResult result;
  result.status = Abort(source, target, &result);
  if (!absl::IsAborted(result.status)) return result;
  // The other command may have completed the switch.
  const auto now = (target.is_etcd() ? source : target).ReadStatus();
  const v1::FollowMode decided = target.is_etcd() ? v1::FOLLOW_FENCED : v1::FOLLOW_PRIMARY;
  if (now.ok() && now->record().mode() == decided && now->record().note().equal_at() != 0)
    result.status = TooLateToAbort(now->record().note(), &result);
  return result;
}

}  // namespace keelson::kvctl::follow
