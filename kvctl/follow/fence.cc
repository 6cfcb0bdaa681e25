#include "kvctl/follow/fence.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "kvctl/follow/fence_id.h"

namespace keelson::kvctl::follow {
namespace {

using etcdserverpb::AlarmRequest;
using etcdserverpb::AlarmResponse;

absl::StatusOr<AlarmResponse> CallAlarm(Side& etcd, AlarmRequest::AlarmAction action, uint64_t id) {
  AlarmRequest request;
  request.set_action(action);
  request.set_memberid(id);
  if (action != AlarmRequest::GET) request.set_alarm(etcdserverpb::CORRUPT);
  return etcd.Call<AlarmResponse>("/etcdserverpb.Maintenance/Alarm", request);
}

absl::Status Obstacle(const Side& source, const std::string& what) {
  return source.Blame(absl::FailedPreconditionError(what));
}

absl::StatusOr<FenceState> ReadEtcdFence(Side& source, uint64_t target_id) {
  KEELSON_TRY_VALUE(listed, CallAlarm(source, AlarmRequest::GET, 0));
  FenceState state;
  for (const etcdserverpb::AlarmMember& alarm : listed.alarms()) {
    if (IsFenceFor(alarm.memberid(), target_id)) {
      state.alarms.push_back(alarm.memberid());
    } else if (IsFenceId(alarm.memberid())) {
      state.obstacle = Obstacle(source, "it is fenced for a switch to another cluster");
    } else {
      state.obstacle =
          Obstacle(source, absl::StrCat("it has the alarm ", AlarmType_Name(alarm.alarm()),
                                        "; remove its cause, and disarm it"));
    }
  }
  state.is_up = !state.alarms.empty();
  return state;
}

// The transaction counts as a write, and its condition is never true. An old kvd looks like etcd,
// but takes the alarm as one member's.
absl::Status CheckRefusesWrites(Side& etcd) {
  etcdserverpb::TxnRequest txn;
  etcdserverpb::Compare& never = *txn.add_compare();
  never.set_key("follow");
  never.set_result(etcdserverpb::Compare::LESS);
  never.set_version(0);
  txn.add_success()->mutable_request_delete_range()->set_key("follow");
  absl::Status status = etcd.Start<etcdserverpb::TxnResponse>(kTxnMethod, txn)().status();
  if (absl::StrContains(status.message(), "corrupt cluster")) return absl::OkStatus();
  if (!status.ok()) return status;
  return Obstacle(etcd,
                  "it still accepts writes with the alarm CORRUPT. If it is Keelson, upgrade it");
}

}  // namespace

absl::StatusOr<FenceState> ReadFence(Side& source, uint64_t target_id) {
  KEELSON_TRY_VALUE(status, source.ReadStatus());
  if (source.is_etcd()) return ReadEtcdFence(source, target_id);
  FenceState state;
  state.record = status.record();
  state.is_up =
      state.record.mode() == v1::FOLLOW_FENCED && state.record.note().peer_id() == target_id;
  if (!state.is_up && state.record.mode() != v1::FOLLOW_PRIMARY)
    state.obstacle =
        Obstacle(source, "it is not the primary; `kvctl follow status` shows its mode");
  return state;
}

// No record has this epoch, so the entry has no effect.
absl::Status CheckIsFinalized(Side& keelson) {
  v1::FollowEntry entry;
  entry.set_epoch(UINT64_MAX);
  entry.mutable_beat();
  const absl::Status status = keelson.Call<v1::FollowResult>(kWriteMethod, entry).status();
  return absl::IsAborted(status) ? absl::OkStatus() : status;
}

absl::StatusOr<FenceState> RaiseFence(Side& source, const v1::FollowNote& successor,
                                      uint64_t attempt) {
  KEELSON_TRY_VALUE(state, ReadFence(source, successor.peer_id()));
  KEELSON_TRY(state.obstacle);
  if (!source.is_etcd()) {
    if (state.record.note().equal_at() != 0 && state.is_up)
      return absl::AbortedError("another command has completed the switch");
    KEELSON_TRY(source.Pass(&state.record, v1::FOLLOW_FENCED, successor));
    state.is_up = true;
    return state;
  }
  KEELSON_TRY(
      CallAlarm(source, AlarmRequest::ACTIVATE, FenceId(successor.peer_id(), attempt)).status());
  KEELSON_TRY(CheckRefusesWrites(source));
  // If two targets have fenced the source at once, at least one of them sees the other here.
  KEELSON_TRY_VALUE(raised, ReadEtcdFence(source, successor.peer_id()));
  KEELSON_TRY(raised.obstacle);
  return raised;
}

absl::Status Unfence(Side& source, FenceState state) {
  if (!state.is_up) return absl::OkStatus();
  if (!source.is_etcd()) return source.Pass(&state.record, v1::FOLLOW_PRIMARY, {});
  for (const uint64_t id : state.alarms)
    KEELSON_TRY(CallAlarm(source, AlarmRequest::DEACTIVATE, id).status());
  return absl::OkStatus();
}

}  // namespace keelson::kvctl::follow
