#include "cluster/agent/monitors/peer_probes.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/agent/network/host_links.h"
#include "cluster/model/tunnel.h"

namespace keelson::agent {
namespace {

absl::Status StatusOfPing(const PingTarget& target, PingResult result, model::TunnelMode mode) {
  if (result == PingResult::kOk) return absl::OkStatus();
  if (result == PingResult::kNoResponse && mode == model::TunnelMode::kOn) {
    return absl::UnavailableError(
        "pings get no response; check `kvctl tunnel status`, and that firewalls allow its UDP port "
        "and forwarding");
  }
  if (result == PingResult::kNoResponse) {
    return absl::UnavailableError(
        "pings get no response; check that firewalls allow the VXLAN port and forwarding");
  }
  return absl::UnavailableError(
      absl::StrCat("small packets arrive, but packets of ", target.mtu,
                   " bytes are lost; start the agents with a lower --mtu"));
}

}  // namespace

std::vector<std::string> PeersToProbe(const model::ClusterView& view, const std::string& host) {
  constexpr size_t kMaxPeers = 8;
  std::vector<std::string> peers;
  auto next = view.hosts().upper_bound(host);
  for (size_t seen = 0; seen < view.hosts().size() && peers.size() < kMaxPeers; ++seen, ++next) {
    if (next == view.hosts().end()) next = view.hosts().begin();
    const auto& [name, peer] = *next;
    if (name != host && peer.live && peer.info && !peer.info->probe_address.empty())
      peers.push_back(name);
  }
  return peers;
}

std::optional<absl::Status> DnsVerdict::Add(DnsResult result) {
  // A reload of the firewall is repaired within a round. A server that is silent to the host, too,
  // may be starting or short of CPU.
  constexpr int kBlockedAfter = 3;
  constexpr int kSilentAfter = 10;
  if (result == DnsResult::kOk) {
    failures_ = blocked_ = 0;
    return absl::OkStatus();
  }
  ++failures_;
  if (result == DnsResult::kBlocked) ++blocked_;
  if (blocked_ >= kBlockedAfter) {
    return absl::UnavailableError(
        "the host's firewall drops their DNS queries; allow the agent's --dns-port (default 53) "
        "from keelson0, for UDP and TCP");
  }
  if (failures_ < kSilentAfter) return std::nullopt;
  return absl::UnavailableError(
      "the host's DNS server does not respond; check the agent's log and the host's firewall");
}

PeerProbes::PeerProbes(const Parts& parts, std::string host, AgentLog log)
    : parts_(parts), host_(std::move(host)), log_(std::move(log)) {}

Background PeerProbes::ProbeForever() {
  constexpr absl::Duration kInterval = absl::Seconds(2);
  while (true) {
    KEELSON_AWAIT(parts_.loop.Sleep(kInterval));
    // The bridge and the VXLAN device do not exist before the network has a condition.
    if (!subnet_ || !parts_.report.info().conditions.network) continue;
    const HostSubnet subnet = *subnet_;
    const std::string address = subnet.ProbeAddress();
    // An earlier version may have given the address to a container.
    const bool is_taken = absl::c_any_of(parts_.report.statuses(), [&address](const auto& task) {
      return task.second.address == address;
    });
    if (is_taken) continue;
    KEELSON_AWAIT_RESULT(own, ProbeOwnTarget(subnet));
    if (own.ok()) {
      KEELSON_AWAIT(ProbeDns(subnet));
      KEELSON_AWAIT(ProbePeers());
    } else {
      peers_.clear();
      ForgetDns();
    }
    // A target that has worked stays published, so that peers find out if it no longer does.
    Publish(own.ok() || parts_.report.info().probe_address == address ? address : "");
  }
}

client::Future<Done> PeerProbes::ProbeOwnTarget(HostSubnet subnet) {
  constexpr int kMaxDelaySeconds = 60;
  const int64_t mtu = MtuBetweenContainers(parts_.report.info().mtu);
  const auto ping = [this, subnet, mtu] {
    const auto results = parts_.sensors.Ping({{subnet.ProbeAddress(), mtu}});
    if (!results.ok() || results->front() == PingResult::kOk) return results.status();
    return absl::UnavailableError("the host's own probe address does not respond to pings");
  };
  KEELSON_AWAIT_RESULT(pinged, parts_.workers.Run(ping));
  if (pinged.ok() || parts_.loop.Now() < next_creation_) co_return pinged;
  const auto create = [this, subnet, mtu, ping] {
    const absl::Status status = parts_.sensors.CreateProbeTarget(subnet, mtu);
    return status.ok() ? ping() : status;
  };
  KEELSON_AWAIT_RESULT(created, parts_.workers.Run(create));
  if (!created.ok()) {
    if (failed_creations_ == 0) log_.Warn("can't probe the containers' network", created.status());
    next_creation_ = parts_.loop.Now() + absl::Seconds(failed_creations_);
  }
  failed_creations_ = created.ok() ? 0 : std::min(failed_creations_ + 1, kMaxDelaySeconds);
  co_return created;
}

client::Future<Done> PeerProbes::ProbePeers() {
  const std::vector<std::string> names = PeersToProbe(parts_.view, host_);
  const bool has_tunnel = model::TunnelModeOf(parts_.view) != model::TunnelMode::kOff;
  std::vector<PingTarget> targets;
  for (const std::string& name : names) {
    const model::HostInfo& peer = *parts_.view.hosts().at(name).info;
    const int64_t mtu =
        std::min(MtuBetweenContainers(parts_.report.info().mtu), MtuBetweenContainers(peer.mtu));
    targets.push_back({peer.probe_address, mtu - (has_tunnel ? net::kTunnelExtraBytes : 0)});
  }
  const auto ping = [this, targets] { return parts_.sensors.Ping(targets); };
  KEELSON_AWAIT_VALUE(results, parts_.workers.Run(ping));
  KEELSON_CHECK(results.size() == names.size(), "each target has one result");
  const auto is_gone = [&names](const auto& peer) {
    return !absl::c_linear_search(names, peer.first);
  };
  std::erase_if(peers_, is_gone);
  std::erase_if(misses_, is_gone);
  for (size_t i = 0; i < names.size(); ++i) Record(names[i], targets[i], results[i]);
  co_return Done();
}

client::Future<Done> PeerProbes::ProbeDns(HostSubnet subnet) {
  const auto query = [this, subnet] { return parts_.sensors.QueryDns(subnet); };
  KEELSON_AWAIT_RESULT(result, parts_.workers.Run(query));
  if (!result.ok()) {
    ForgetDns();
  } else if (const std::optional<absl::Status> verdict = dns_.Add(*result)) {
    if (!verdict->ok() && !model::HasFailed(parts_.report.info().conditions.dns))
      log_.Warn("containers can't resolve names", *verdict);
    parts_.report.SetCondition(&model::HostConditions::dns, *verdict);
  }
  co_return Done();
}

// Without a working probe target, the condition is unknown.
void PeerProbes::ForgetDns() {
  dns_ = DnsVerdict();
  if (parts_.report.info().conditions.dns)
    parts_.report.AmendInfo([](model::HostInfo& info) { info.conditions.dns.reset(); });
}

// A few lost pings are no failure: a host that has just joined may not have its routes yet.
void PeerProbes::Record(const std::string& peer, const PingTarget& target, PingResult result) {
  constexpr int kFailsAfter = 3;
  int& misses = misses_[peer];
  misses = result == PingResult::kOk ? 0 : std::min(misses + 1, kFailsAfter);
  if (misses > 0 && misses < kFailsAfter) return;
  const auto known = peers_.find(peer);
  const auto last = known != peers_.end() ? std::optional(known->second) : std::nullopt;
  const absl::Status status = StatusOfPing(target, result, model::TunnelModeOf(parts_.view));
  if (!status.ok() && !model::HasFailed(last)) {
    log_.Warn("can't reach the containers of a host", status, JsonObject().Text("host", peer));
  }
  peers_[peer] = parts_.report.NextCondition(last, status);
}

void PeerProbes::Publish(const std::string& address) {
  const model::HostInfo& known = parts_.report.info();
  if (known.probe_address == address && known.conditions.peers == peers_) return;
  parts_.report.AmendInfo([&](model::HostInfo& info) {
    info.probe_address = address;
    info.conditions.peers = peers_;
  });
}

}  // namespace keelson::agent
