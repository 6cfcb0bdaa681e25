#include "kvctl/follow/handover.h"

#include "kvctl/follow/compare.h"

namespace keelson::kvctl::follow {
namespace {

using Doubt = UserReader::Doubt;

// The fence would refuse the agents, which then stop containers that must run at most once.
absl::Status CheckHasNoHosts(Side& source) {
  etcdserverpb::RangeRequest hosts;
  hosts.set_key("/keelson/hosts/");
  hosts.set_range_end("/keelson/hosts0");
  hosts.set_count_only(true);
  KEELSON_TRY_VALUE(found, source.Call<etcdserverpb::RangeResponse>(kRangeMethod, hosts));
  if (found.count() == 0) return absl::OkStatus();
  return source.Blame(absl::FailedPreconditionError(
      "it has hosts for containers, which a switch does not move, and which its fence would cut "
      "off. Remove them first; `kvctl node ls` lists them"));
}

}  // namespace

absl::Status Handover::Prepare() {
  KEELSON_TRY_VALUE(fence, ReadFence(source_, target_.side().id()));
  KEELSON_TRY(fence.obstacle);
  if (!source_.is_etcd()) {
    KEELSON_TRY(CheckIsFinalized(source_));
    KEELSON_TRY(CheckHasNoHosts(source_));
  }
  world_.Say("Comparing all keys of the two sides.");
  KEELSON_TRY(Match(Doubt::kAlways, world_.Now() + max_pause_));
  KEELSON_TRY(feeder_.CompareWhileFeeding());
  return Match(Doubt::kNever, world_.Now() + max_pause_);
}

absl::StatusOr<FenceState> Handover::FenceAndCatchUp(uint64_t attempt, absl::Duration deadline) {
  absl::StatusOr<FenceState> fence;
  KEELSON_TRY(Retry(world_, deadline, [&] {
    fence = RaiseFence(source_, target_.side().AsPeer(), attempt);
    return fence.status();
  }));
  world_.Say("The source is fenced.");
  KEELSON_TRY(Match(Doubt::kIfQuick, deadline));
  KEELSON_TRY(Retry(world_, deadline, [this] {
    return CompareBriefly(source_, target_.side(), target_.revision());
  }));
  return fence;
}

absl::Status Handover::Match(Doubt doubt, absl::Duration deadline) {
  absl::Status status = Retry(world_, deadline, [&] {
    KEELSON_TRY(feeder_.CatchUp(deadline));
    return feeder_.MatchLeasesAndUsers(doubt);
  });
  if (!absl::IsOutOfRange(status)) return status;
  return absl::FailedPreconditionError(
      "the source has compacted revisions that the target lacks; run `kvctl follow` first");
}

}  // namespace keelson::kvctl::follow
