#include "kvctl/follow/probe.h"

#include <algorithm>
#include <map>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "kvctl/follow/fence.h"

namespace keelson::kvctl::follow {
namespace {

// Returns the endpoints at which the source responds, with its revision, or 0 if that is unknown.
// The link keeps its connections, so this also finds a firewall that stops only new ones.
std::map<std::string, int64_t> Probe(Side& source, const std::vector<std::string>& endpoints,
                                     absl::Duration timeout) {
  std::map<std::string, Pending<std::string>> calls;
  for (const std::string& endpoint : endpoints) {
    if (calls.contains(endpoint)) continue;
    calls[endpoint] =
        source.link().Start(endpoint, "/etcdserverpb.Maintenance/Status", "", timeout);
  }
  std::map<std::string, int64_t> found;
  for (const auto& [endpoint, call] : calls) {
    const absl::StatusOr<std::string> bytes = call();
    etcdserverpb::StatusResponse status;
    if (bytes.ok() && status.ParseFromString(*bytes)) {
      if (status.header().cluster_id() == source.id()) found[endpoint] = status.header().revision();
    } else if (absl::StartsWith(bytes.status().message(), "etcdserver: ")) {
      found[endpoint] = 0;  // A refusal names no cluster.
    }
  }
  return found;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> FindClientEndpoints(
    Side& source, const std::vector<std::string>& given) {
  if (!given.empty()) {
    const auto found = Probe(source, given, absl::Seconds(5));
    for (const std::string& endpoint : given) {
      if (found.contains(endpoint)) continue;
      return absl::FailedPreconditionError(
          absl::StrCat("--client-endpoints: the source does not respond at ", endpoint,
                       ", so its silence there would prove nothing"));
    }
    return given;
  }
  KEELSON_TRY_VALUE(
      listed, source.Call<etcdserverpb::MemberListResponse>("/etcdserverpb.Cluster/MemberList",
                                                            etcdserverpb::MemberListRequest()));
  std::vector<std::string> endpoints = source.endpoints();
  for (const etcdserverpb::Member& member : listed.members()) {
    for (const std::string& url : member.clienturls()) {
      const auto is_same = [&url](const std::string& known) {
        return url == known || absl::EndsWith(url, "://" + known);
      };
      if (std::ranges::none_of(endpoints, is_same)) endpoints.push_back(url);
    }
  }
  (void)Probe(source, endpoints, absl::Seconds(2));  // It opens the connections.
  return endpoints;
}

absl::Status CheckFenceHolds(Side& source, uint64_t target_id, int64_t final_revision) {
  if (Probe(source, source.endpoints(), absl::Seconds(1)).empty()) return absl::OkStatus();
  const absl::StatusOr<FenceState> fence = ReadFence(source, target_id);
  if (fence.ok() && !fence->is_up)
    return absl::DataLossError("the source accepts writes, so its fence has been removed");
  return CheckCutOff(source, {}, final_revision);
}

absl::Status CheckCutOff(Side& source, const std::vector<std::string>& client_endpoints,
                         int64_t final_revision) {
  std::vector<std::string> all = client_endpoints;
  all.insert(all.end(), source.endpoints().begin(), source.endpoints().end());
  std::vector<std::string> open;
  for (const auto& [endpoint, revision] : Probe(source, all, absl::Seconds(1))) {
    if (revision > final_revision) {
      return absl::DataLossError(absl::StrCat("the source has reached revision ", revision,
                                              " since it was fenced at ", final_revision,
                                              ", so its fence has been removed"));
    }
    if (std::ranges::count(client_endpoints, endpoint) > 0) open.push_back(endpoint);
  }
  if (open.empty()) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat(
      "the source still responds at ", absl::StrJoin(open, ", "),
      ". The command of --move-clients must stop etcd or close these endpoints. If clients use "
      "only a balancer, name it with --client-endpoints"));
}

}  // namespace keelson::kvctl::follow
