// The decisions of --auto-join, without I/O. README.md, "Joining automatically", has the protocol.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/kvd/flags.h"
#include "server/node/node_options.h"
#include "server/peer/member_inquiry.h"

namespace keelson::server {

// A member of --initial-cluster or of --optional-members.
struct ListedMember {
  std::string name;
  std::vector<std::string> peer_urls;
  bool optional = false;
};

// The name under which empty members list the process at --initializer-url.
inline constexpr char kInitializerName[] = "the initializer";

// The responses of the other listed members, by name.
using MemberResponses = std::map<std::string, absl::StatusOr<ClusterMembers>>;

// Returns no members without --auto-join. InvalidArgument names the flag to correct.
absl::StatusOr<std::vector<ListedMember>> ListedMembersOf(const KvdFlags& flags);

// Whether `member` itself reports an empty data directory. A stale DNS record may lead to another.
bool ReportsEmpty(const ListedMember& member, const ClusterMembers& response);

// Returns OK if this member of --initial-cluster may take part in the cluster's first start, and
// otherwise AlreadyExists or Unavailable. REQUIRES: `responses` has every other listed member.
absl::Status CheckFirstStart(const NodeOptions& options, const std::vector<ListedMember>& listed,
                             const MemberResponses& responses);

// Whether a response shows a cluster that has had a leader.
bool ClusterHasStarted(const MemberResponses& responses);

// Returns the unused id that a majority of a cluster has for `peer_urls`, or the reason to wait.
absl::StatusOr<NodeOptions::Joined> FindUnusedId(const std::vector<std::string>& peer_urls,
                                                 const MemberResponses& responses);

}  // namespace keelson::server
