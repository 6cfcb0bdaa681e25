#include "kvctl/follow/forced_switch.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "kvctl/follow/fence.h"
#include "kvctl/follow/keelson_target.h"
#include "kvctl/follow/lease_matcher.h"
#include "kvctl/follow/probe.h"

namespace keelson::kvctl::follow {
namespace {

// NotFound: another cluster has taken its addresses.
bool IsLost(const absl::Status& status) {
  return (IsTransient(status) && !absl::IsResourceExhausted(status)) || absl::IsNotFound(status);
}

absl::Status CheckSourceIsLost(Side& source, v1::FollowMode mode) {
  KEELSON_TRY(SourceResponds(source).status());
  const absl::Status status = source.ReadStatus().status();
  if (IsLost(status)) {
    source.world().Say(absl::StrCat("The other cluster is unavailable: ", status.message(), "."));
    return absl::OkStatus();
  }
  KEELSON_TRY(status);
  return source.Blame(absl::FailedPreconditionError(
      mode == v1::FOLLOW_FENCED
          ? "it responds, so it is the primary or can become it. `kvctl follow status` shows its "
            "mode; `kvctl follow switch --abort` on its endpoints undoes an incomplete switch"
          : "it responds, so a switch without --force loses nothing. To give it up, stop it "
            "first"));
}

// --from may have a typing error.
absl::Status CheckIsNotElsewhere(const Side& source, const v1::FollowRecord& record) {
  const auto& endpoints = record.note().peer_endpoints();
  if (endpoints.empty() || source.IsNamedIn(record.note())) return absl::OkStatus();
  Side recorded(source.world(), source.link(), "the source", {endpoints.begin(), endpoints.end()},
                source.timeout());
  recorded.Expect(record.note());
  return SourceResponds(recorded).value_or(false) ? CheckSourceIsLost(recorded, record.mode())
                                                  : absl::OkStatus();
}

// The lost writes may have passed a lock on, so no holder keeps its lease.
absl::Status EndAllLeases(KeelsonTarget& target) {
  KEELSON_TRY_VALUE(ids, ListLeases(target.side()));
  while (!ids.empty()) {
    v1::FollowLeases leases;
    for (size_t i = 0; i < kLeasesPerEntry && !ids.empty(); ++i, ids.pop_back())
      leases.add_leases()->set_id(ids.back());
    KEELSON_TRY(target.SetLeases(leases));
  }
  return absl::OkStatus();
}

absl::Status Promote(Side& source, KeelsonTarget& target) {
  v1::FollowNote note = target.record().note();
  if (target.record().mode() != v1::FOLLOW_FORCING) {
    KEELSON_TRY(CheckSourceIsLost(source, target.record().mode()));
    KEELSON_TRY(CheckIsNotElsewhere(source, target.record()));
    // The new epoch stops a running `kvctl follow`. Only then is the last revision known.
    note.clear_forced_at();
    note.clear_equal_at();
    KEELSON_TRY(target.Pass(v1::FOLLOW_FORCING, note));
  }
  if (note.forced_at() == 0) {
    KEELSON_TRY_VALUE(stopped, target.side().ReadStatus());
    note.set_forced_at(stopped.revision());
    KEELSON_TRY(target.Pass(v1::FOLLOW_FORCING, note));
  }
  KEELSON_TRY(Retry(source.world(), source.world().Now() + absl::Seconds(30),
                    [&] { return EndAllLeases(target); }));
  return target.Pass(v1::FOLLOW_PRIMARY, note);
}

absl::StatusOr<bool> FenceFormerPrimary(Side& source, const Side& target, int64_t forced_at) {
  v1::FollowNote successor = target.AsPeer();
  successor.set_forced_at(forced_at);
  KEELSON_TRY(SourceResponds(source).status());
  const auto fence = ReadFence(source, target.id());
  if (IsLost(fence.status())) return false;
  KEELSON_TRY(fence.status());
  if (fence->is_up || (!source.is_etcd() && !fence->obstacle.ok())) return true;
  KEELSON_TRY(RaiseFence(source, successor, 0).status());
  return true;
}

}  // namespace

absl::StatusOr<ForcedSwitch> ForceSwitch(Side& source, Side& target) {
  KEELSON_TRY_VALUE(before, target.ReadStatus());
  const v1::FollowMode mode = before.record().mode();
  const auto refusal = [&target](const char* why) {
    return target.Blame(absl::FailedPreconditionError(why));
  };
  if (target.is_etcd()) return refusal("--force can promote only a Keelson cluster");
  if (mode == v1::FOLLOW_COPYING) return refusal("its copy of the keys is incomplete");
  if (mode == v1::FOLLOW_PRIMARY && before.record().note().forced_at() == 0)
    return refusal("it is the primary already");
  source.Expect(before.record().note());
  KeelsonTarget promoted(target, before);
  ForcedSwitch result;
  if (mode == v1::FOLLOW_PRIMARY) {
    KEELSON_TRY_VALUE(is_fenced,
                      FenceFormerPrimary(source, target, before.record().note().forced_at()));
    result.is_source_fenced = is_fenced;
  } else {
    KEELSON_TRY(Promote(source, promoted));
  }
  KEELSON_TRY_VALUE(after, target.ReadStatus());
  const v1::FollowBeat& beat = after.record().last_beat();
  result.last_revision = after.record().note().forced_at();
  result.source_revision = std::max(beat.source_revision(), result.last_revision);
  if (beat.reached() > 0) result.complete_until_ms = beat.reached_ms();
  result.revision = after.revision();
  result.is_source_etcd = source.is_etcd();
  return result;
}

}  // namespace keelson::kvctl::follow
