#include "kvctl/members/doctor_follow.h"

#include <string>

#include "absl/strings/str_format.h"
#include "proto/keelson/follow.pb.h"

namespace keelson::kvctl {
namespace {

Finding FindingOnMode(v1::FollowMode mode, double lag) {
  constexpr double kMaxLagSeconds = 10;
  const auto finding = [](Finding::Level level, const std::string& evidence,
                          const std::string& advice) {
    return Finding{level, "follow", "", evidence, advice};
  };
  switch (mode) {
    case v1::FOLLOW_FOLLOWING: {
      const std::string evidence =
          absl::StrFormat("the cluster follows another one, with a lag of %.1f s", lag);
      if (lag < kMaxLagSeconds) return finding(Finding::Level::kOk, evidence, "");
      return finding(Finding::Level::kFailure, evidence,
                     "check that `kvctl follow` runs, and reaches both clusters");
    }
    case v1::FOLLOW_COPYING:
      return finding(Finding::Level::kFailure,
                     "the cluster is being copied from another one, and refuses clients",
                     "wait for `kvctl follow`, or start it again");
    case v1::FOLLOW_SWITCHING:
      return finding(Finding::Level::kFailure,
                     "a switch to this cluster is incomplete, so neither side may accept writes",
                     "complete it with `kvctl follow switch`, or undo it with --abort");
    case v1::FOLLOW_FENCED:
      return finding(
          Finding::Level::kFailure, "the cluster is fenced, and refuses clients",
          "`kvctl follow status` names its successor; `kvctl follow` makes it a standby");
    default:
      return finding(Finding::Level::kFailure, "a forced switch to this cluster is incomplete",
                     "complete it with `kvctl follow switch --force`");
  }
}

}  // namespace

// The member that has applied the most speaks for the cluster.
std::vector<Finding> DiagnoseFollowing(const std::vector<MemberFacts>& members) {
  const MemberFacts* newest = nullptr;
  for (const MemberFacts& one : members) {
    if (!one.metrics || !one.status) continue;
    if (newest == nullptr || one.status->raft_applied_index > newest->status->raft_applied_index)
      newest = &one;
  }
  if (newest == nullptr) return {};
  const auto mode = static_cast<int>(newest->metrics->Sum("keelson_follow_mode").value_or(0));
  if (mode == v1::FOLLOW_PRIMARY || !v1::FollowMode_IsValid(mode)) return {};
  return {FindingOnMode(static_cast<v1::FollowMode>(mode),
                        newest->metrics->Sum("keelson_follow_lag_seconds").value_or(0))};
}

}  // namespace keelson::kvctl
