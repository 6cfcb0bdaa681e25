#include "kvctl/members/finalize.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/json.h"
#include "client/keelson/upgrade.h"

namespace keelson::kvctl {
namespace {

std::string DescribeOlderMembers(const client::UpgradeStatus& status) {
  return "these members have not started with the new kvd: " +
         absl::StrJoin(status.older_members, ", ");
}

// The way back matters most while a member fails, because the new version may be the cause.
std::optional<std::string> FindObstacle(const Invocation& invocation,
                                        const client::UpgradeStatus& status) {
  if (!status.older_members.empty()) return DescribeOlderMembers(status);
  for (const MemberFacts& one : Survey(invocation, {.health = true})) {
    // A learner serves no linearizable read.
    if (one.status && (one.health.healthy || one.member.is_learner)) continue;
    return absl::StrCat("the member ", one.name(), " is not healthy (",
                        one.status ? one.health.error : one.error, "); repair or remove it first");
  }
  return std::nullopt;
}

ExitCode ShowFormatVersion(Invocation& invocation, const client::UpgradeStatus& status,
                           const std::string& sentence) {
  invocation.writer().Show({.plain = sentence + "\n",
                            .columns = {"FORMAT VERSION", "NEWEST", "RESULT"},
                            .rows = {{absl::StrCat(status.cluster_version),
                                      absl::StrCat(status.newest_version), sentence}},
                            .json = JsonObject()
                                        .Int("format_version", status.cluster_version)
                                        .Int("newest_format_version", status.newest_version)
                                        .Bool("finalized", status.finalized())
                                        .Done()});
  return kOk;
}

}  // namespace

ExitCode RunFinalize(Invocation& invocation) {
  const client::Upgrade upgrade(invocation.client().kv().core());
  KVCTL_TRY_VALUE(invocation, before, upgrade.Status());
  if (before.finalized())
    return ShowFormatVersion(invocation, before, "There is no upgrade to finalize.");
  if (const auto obstacle = FindObstacle(invocation, before)) {
    return invocation.Report(client::WithOutcome(
        absl::FailedPreconditionError("the upgrade was not finalized, because " + *obstacle),
        client::Outcome::kFailed));
  }
  if (invocation.flags().Bool("dry-run"))
    return ShowFormatVersion(invocation, before, "The upgrade can be finalized.");
  KVCTL_TRY_VALUE(invocation, after, upgrade.Finalize());
  return ShowFormatVersion(invocation, after, "The upgrade is finalized.");
}

std::optional<Finding> FindHeldUpgrade(const client::Client& client) {
  const auto status = client::Upgrade(client.kv().core()).Status();
  if (!status.ok() || status->finalized()) return std::nullopt;
  if (!status->older_members.empty()) {
    return Finding{Finding::Level::kWarning, "upgrade", "", DescribeOlderMembers(*status),
                   "Upgrade and start these members, and then run `kvctl upgrade --finalize`."};
  }
  return Finding{
      Finding::Level::kHint, "upgrade", "",
      absl::StrCat("the upgrade is not finalized: the cluster writes format version ",
                   status->cluster_version, ", and all members support ", status->newest_version),
      "Run `kvctl upgrade --finalize` once you no longer need the previous release."};
}

}  // namespace keelson::kvctl
