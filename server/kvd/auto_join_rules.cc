#include "server/kvd/auto_join_rules.h"

#include <algorithm>
#include <chrono>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "base/try.h"
#include "server/kvd/flag_checks.h"
#include "server/kvd/initial_cluster.h"
#include "server/node/identity.h"

namespace keelson::server {
namespace {

absl::Status CheckAutoJoinFlags(const KvdFlags& flags) {
  if (!flags.auto_join && (!flags.optional_members.empty() || !flags.initializer_url.empty() ||
                           flags.optional_member_timeout != KvdFlags().optional_member_timeout)) {
    return absl::InvalidArgumentError(
        "--initializer-url, --optional-members and --optional-member-timeout need --auto-join");
  }
  if (flags.auto_join && !flags.wal_dir.empty()) {
    return absl::InvalidArgumentError(
        "--auto-join needs all data in --data-dir; leave out --wal-dir");
  }
  if (flags.optional_member_timeout < std::chrono::seconds(1)) {
    return absl::InvalidArgumentError("--optional-member-timeout must be at least 1s");
  }
  if (flags.initializer_url == flags.initial_advertise_peer_urls &&
      flags.initial_cluster_state == "existing" && !flags.initializer_url.empty()) {
    return absl::InvalidArgumentError(
        "the initializer starts a new cluster; leave out --initial-cluster-state existing, here "
        "and on the members");
  }
  if (!flags.initializer_url.empty()) return CheckToldUrl("initializer-url", flags.initializer_url);
  if (!flags.auto_join || flags.initial_cluster_state == "existing") return absl::OkStatus();
  return absl::InvalidArgumentError(
      "--auto-join needs --initializer-url or --initial-cluster-state existing, because members "
      "that have all lost their data must not start an empty cluster. Without an initializer, "
      "start the cluster once without --auto-join");
}

// Returns null if the response is an error, comes from another cluster, or lacks the member.
const KnownMember* FindInResponse(const absl::StatusOr<ClusterMembers>& response,
                                  const NodeOptions::Joined& id) {
  if (!response.ok() || response->cluster_id != id.cluster_id) return nullptr;
  const auto found = std::ranges::find(response->members, id.member, &KnownMember::id);
  return found == response->members.end() ? nullptr : &*found;
}

// One response is not enough, because its sender may have missed that the id was used.
bool MajorityReportsUnused(const NodeOptions::Joined& id, size_t other_members,
                           const MemberResponses& responses) {
  size_t reports = 0;
  for (const auto& [name, response] : responses) {
    const KnownMember* known = FindInResponse(response, id);
    if (known == nullptr) continue;
    if (known->incarnation != 0) return false;
    ++reports;
  }
  return reports > other_members / 2;
}

}  // namespace

absl::StatusOr<std::vector<ListedMember>> ListedMembersOf(const KvdFlags& flags) {
  KEELSON_TRY(CheckAutoJoinFlags(flags));
  std::vector<ListedMember> listed;
  if (!flags.auto_join) return listed;

  KEELSON_TRY(CheckNewCluster(flags));
  KEELSON_TRY_VALUE(first, ParseInitialCluster(flags.initial_cluster));
  const auto all = ParseInitialCluster(absl::StrCat(
      flags.initial_cluster, flags.optional_members.empty() ? "" : ",", flags.optional_members));
  if (!all.ok()) {
    return absl::InvalidArgumentError(
        absl::StrReplaceAll(all.status().message(), {{"--initial-cluster", "--optional-members"}}));
  }
  if (first.size() < 3 || all->size() >= 2 * first.size()) {
    return absl::InvalidArgumentError(
        "--auto-join needs at least three members in --initial-cluster, and more than in "
        "--optional-members, so that a quorum remains when members go");
  }

  for (const auto& [name, urls] : *all) {
    if (first.contains(name) && first.at(name) != urls) {
      return absl::InvalidArgumentError(
          absl::StrCat("--optional-members: ", name, " is already in --initial-cluster"));
    }
    if (std::ranges::find(urls, flags.initializer_url) != urls.end()) {
      return absl::InvalidArgumentError(
          absl::StrCat("--initializer-url must differ from the peer URL of ", name));
    }
    if (name == flags.name &&
        !std::ranges::is_permutation(urls, SplitUrls(flags.initial_advertise_peer_urls))) {
      return absl::InvalidArgumentError(absl::StrCat("--initial-advertise-peer-urls must be ",
                                                     absl::StrJoin(urls, ","), ", as listed for ",
                                                     name));
    }
    listed.push_back({name, urls, !first.contains(name)});
  }
  return listed;
}

bool ReportsEmpty(const ListedMember& member, const ClusterMembers& response) {
  return response.cluster_id == 0 && response.members.size() == 1 &&
         std::ranges::is_permutation(response.members.front().peer_urls, member.peer_urls);
}

absl::Status CheckFirstStart(const NodeOptions& options, const std::vector<ListedMember>& listed,
                             const MemberResponses& responses) {
  const std::string& token = options.initial_cluster_token;
  const NodeOptions::Joined self{ClusterIdOf(options.initial_cluster, token),
                                 MemberIdOf(options.initial_cluster.at(options.name), token)};
  absl::Status result;
  for (const ListedMember& member : listed) {
    if (member.name == options.name) continue;
    const auto& response = responses.at(member.name);
    if (response.ok() && response->cluster_id != 0) {
      const KnownMember* known = FindInResponse(response, self);
      if (known == nullptr || known->incarnation != 0) {
        return absl::AlreadyExistsError(absl::StrCat(member.name, " belongs to a cluster"));
      }
      if (member.name != kInitializerName) continue;  // The member was merely faster.
    }
    // A majority is not enough: the silent member may hold the last copy of the data.
    if (member.optional || (response.ok() && ReportsEmpty(member, *response))) continue;
    result.Update(absl::UnavailableError(
        member.name == kInitializerName
            ? "this member may not start a new cluster unless the initializer runs "
              "(--initializer-url). If all data is lost, restore a backup on one member (kvd "
              "snapshot restore)"
            : absl::StrCat("a new cluster needs every member of --initial-cluster; start ",
                           member.name)));
  }
  return result;
}

bool ClusterHasStarted(const MemberResponses& responses) {
  for (const auto& [name, response] : responses) {
    if (!response.ok()) continue;
    for (const KnownMember& member : response->members) {
      if (member.incarnation != 0) return true;  // Only a leader records incarnations.
    }
  }
  return false;
}

absl::StatusOr<NodeOptions::Joined> FindUnusedId(const std::vector<std::string>& peer_urls,
                                                 const MemberResponses& responses) {
  bool cluster_responds = false;
  for (const auto& [name, response] : responses) {
    if (!response.ok() || response->cluster_id == 0) continue;
    cluster_responds = true;
    for (const KnownMember& member : response->members) {
      if (!std::ranges::is_permutation(member.peer_urls, peer_urls)) continue;
      const NodeOptions::Joined id{response->cluster_id, member.id};
      if (MajorityReportsUnused(id, response->members.size() - 1, responses)) return id;
    }
  }
  return absl::UnavailableError(
      cluster_responds
          ? "the cluster has not added this member yet, which needs a quorum and a leader with "
            "--auto-join. Only if a majority has lost its data, check that a survivor has the "
            "cluster's keys (kvd inspect), and start it with --force-new-cluster"
          : "no member with data responds, and this member may not start a new cluster. If all "
            "data is lost, restore a backup on one member (kvd snapshot restore)");
}

}  // namespace keelson::server
