#include "kvctl/follow/probe.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace keelson::kvctl::follow {
namespace {

struct Probed {
  // Where the source responds, with its revision, or 0 if that is unknown.
  std::map<std::string, int64_t> revisions;
  // An error that does not show whether the source serves other clients.
  absl::Status doubt;
};

// The texts are those of the system and of gRPC for an attempt that has reached no server.
bool ShowsNoServer(const absl::Status& error) {
  for (const char* text : {"Failed to connect to remote host", "Connection refused", "No route to",
                           "unreachable", "timed out", "No such file", "DNS resolution failed"}) {
    if (absl::StrContains(error.message(), text)) return true;
  }
  return absl::IsDeadlineExceeded(error);
}

// The link keeps its connections, so this also finds a firewall that stops only new ones.
Probed Probe(Side& source, const std::vector<std::string>& endpoints, absl::Duration timeout) {
  std::map<std::string, Pending<std::string>> calls;
  for (const std::string& endpoint : endpoints) {
    if (calls.contains(endpoint)) continue;
    calls[endpoint] =
        source.link().Start(endpoint, "/etcdserverpb.Maintenance/Status", "", timeout);
  }
  Probed found;
  for (const auto& [endpoint, call] : calls) {
    const absl::StatusOr<std::string> bytes = call();
    const absl::Status& error = bytes.status();
    etcdserverpb::StatusResponse status;
    if (bytes.ok() && status.ParseFromString(*bytes)) {
      if (status.header().cluster_id() == source.id())
        found.revisions[endpoint] = status.header().revision();
    } else if (absl::StrContains(error.message(), "etcdserver: ") ||
               absl::StartsWith(error.message(), "keelson: ")) {
      found.revisions[endpoint] = 0;  // A refusal names no cluster.
    } else if (!ShowsNoServer(error)) {
      found.doubt = absl::UnavailableError(absl::StrCat(
          "the source may still serve its clients: ", endpoint, " accepts connections, but fails (",
          error.message(), "). If that is a balancer, name the members with --from"));
    }
  }
  return found;
}

}  // namespace

absl::StatusOr<bool> SourceResponds(Side& source) {
  Probed found;
  // A member that is just ending resets its connections.
  KEELSON_TRY(Retry(source.world(), source.world().Now() + absl::Seconds(2), [&] {
    found = Probe(source, source.endpoints(), source.timeout());
    return found.revisions.empty() ? found.doubt : absl::OkStatus();
  }));
  return !found.revisions.empty();
}

absl::StatusOr<std::vector<std::string>> FindClientEndpoints(
    Side& source, const std::vector<std::string>& given) {
  if (!given.empty()) {
    const Probed found = Probe(source, given, source.timeout());
    for (const std::string& endpoint : given) {
      if (found.revisions.contains(endpoint)) continue;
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
  return endpoints;
}

ClientProbe::ClientProbe(Side& source, std::vector<std::string> client_endpoints)
    : source_(source), endpoints_(std::move(client_endpoints)) {
  for (const auto& [endpoint, revision] : Probe(source, endpoints_, source.timeout()).revisions)
    streams_[endpoint] = source.link().Open(endpoint, "/etcdserverpb.Watch/Watch");
  AskStreams();
  AwaitStreams(source.world().Now() + source.timeout());
}

// A member confirms a watch by itself, also without a leader.
void ClientProbe::AskStreams() {
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("follow");
  for (const auto& [endpoint, stream] : streams_)
    stream->Send(request.SerializeAsString(), /*is_last=*/false);
}

std::vector<std::string> ClientProbe::AwaitStreams(absl::Duration deadline) {
  std::vector<std::string> open;
  for (auto one = streams_.begin(); one != streams_.end();) {
    const auto message = one->second->Next(deadline - source_.world().Now());
    if (message.ok() && *message) open.push_back(one->first);
    one = message.ok() ? std::next(one) : streams_.erase(one);
  }
  return open;
}

absl::Status ClientProbe::CheckCutOff(int64_t final_revision) {
  constexpr absl::Duration kTimeout = absl::Seconds(1);
  const absl::Duration deadline = source_.world().Now() + kTimeout;
  AskStreams();
  std::vector<std::string> all = endpoints_;
  all.insert(all.end(), source_.endpoints().begin(), source_.endpoints().end());
  std::set<std::string> open;
  for (const auto& [endpoint, revision] : Probe(source_, all, kTimeout).revisions) {
    if (revision > final_revision) {
      return absl::DataLossError(absl::StrCat("the source has reached revision ", revision,
                                              " since it was fenced at ", final_revision,
                                              ", so its fence has been removed"));
    }
    if (std::ranges::count(endpoints_, endpoint) > 0) open.insert(endpoint);
  }
  const char* const how = open.empty() ? "serves open connections" : "responds";
  for (std::string& endpoint : AwaitStreams(deadline)) open.insert(std::move(endpoint));
  if (open.empty()) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat(
      "the source still ", how, " at ", absl::StrJoin(open, ", "),
      ". The command of --move-clients must stop etcd, or close these endpoints and their "
      "connections. If clients use only a balancer, name it with --client-endpoints"));
}

}  // namespace keelson::kvctl::follow
