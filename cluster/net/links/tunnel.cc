#include "cluster/net/links/tunnel.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "base/files.h"
#include "base/json_value.h"
#include "base/try.h"
#include "base/view.h"
#include "cluster/net/commands.h"

namespace keelson::net {
namespace {

// Keeps the mapping of a NAT alive, and starts a handshake as soon as a peer is added.
constexpr char kKeepAliveSeconds[] = "25";

const RemoteHost& NextHop(const NetworkState& state, const RemoteHost& host) {
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): the state owns the host
  if (!host.relay) return host;
  const auto relay = std::ranges::find(state.hosts, *host.relay, &RemoteHost::name);
  return relay != state.hosts.end() && relay->tunnel ? *relay : host;
}

// A relayed host remains a peer without subnets, so that handshakes find a direct path again.
std::map<std::string, TunnelDevice::Peer> DesiredPeers(const NetworkState& state) {
  std::map<std::string, TunnelDevice::Peer> peers;
  for (const RemoteHost& host : state.hosts) {
    if (!host.tunnel || host.subnet == state.subnet) continue;
    peers[host.tunnel->public_key].endpoint =
        absl::StrCat(host.address.Text(), ":", host.tunnel->port);
    peers[NextHop(state, host).tunnel->public_key].subnets.insert(host.subnet.Text());
  }
  return peers;
}

// Returns the MTU by destination; 0 is that of the device.
std::map<std::string, int64_t> DesiredTunnelRoutes(const NetworkState& state) {
  std::map<std::string, int64_t> routes;
  if (!state.encrypts()) return routes;
  for (const RemoteHost& host : state.hosts) {
    if (host.subnet == state.subnet) continue;
    int mtu = state.mtu;
    for (const int other : {host.mtu, NextHop(state, host).mtu}) {
      if (other > 0) mtu = std::min(mtu, other);
    }
    // wireguard-go pads a packet to a multiple of 16 bytes, up to the MTU of the device.
    routes[host.subnet.Text()] = mtu < state.mtu ? (mtu - kTunnelExtraBytes) / 16 * 16 : 0;
  }
  return routes;
}

// The device shares its address with the VXLAN device.
std::string TunnelDeviceLines(const NetworkState& state, const std::string& name,
                              const JsonValue& link) {
  std::string lines;
  const int mtu = state.mtu - kTunnelExtraBytes;
  const std::vector<std::string> flags = link.TextsOf("flags");
  if (link.IntOf("mtu") != mtu || std::ranges::count(flags, "UP") == 0) {
    absl::StrAppend(&lines, "link set ", name, " mtu ", mtu, " up\n");
  }
  const std::string own = state.subnet.base.Text() + "/32";
  bool found = false;
  for (const JsonValue& info : link.ItemsOf("addr_info")) {
    const std::string address = absl::StrCat(info.TextOf("local"), "/", info.IntOf("prefixlen"));
    found |= address == own;
    if (address == own || info.TextOf("family") != "inet") continue;
    absl::StrAppend(&lines, "address del ", address, " dev ", name, "\n");
  }
  if (!found) absl::StrAppend(&lines, "address add ", own, " dev ", name, "\n");
  return lines;
}

absl::Status CreateTunnelDevice(Commands& commands, const Interfaces& interfaces) {
  if (!commands.Run({"ip", "link", "add", interfaces.tunnel, "type", "wireguard"}, "").ok()) {
    // The program detaches itself, and ends when its device is deleted.
    const absl::Status started = commands.Run({"wireguard-go", interfaces.tunnel}, "").status();
    if (!started.ok()) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the kernel has no WireGuard, and wireguard-go ",
          absl::IsNotFound(started) ? "is not installed; install that package"
                                    : "does not start; check that /dev/net/tun exists"));
    }
  }
  // While the hosts switch, a response may arrive by another device than its request has taken.
  for (const std::string& device : {interfaces.tunnel, interfaces.vxlan}) {
    commands.Run({"tee", "/proc/sys/net/ipv4/conf/" + device + "/rp_filter"}, "2").IgnoreError();
  }
  return absl::OkStatus();
}

absl::Status ConfigureTunnel(Commands& commands, const Interfaces& interfaces,
                             const NetworkState& state) {
  const std::string& name = interfaces.tunnel;
  // This also waits for a new wireguard-go, which resets the MTU as it starts.
  KEELSON_TRY_VALUE(device, ReadTunnelDevice(commands, interfaces));
  KEELSON_TRY_VALUE(answers, commands.Run({"ip", "-json", "-batch", "-"},
                                          absl::StrCat("address show dev ", name,
                                                       "\nroute show dev ", name, "\n")));
  const std::string lines = TunnelLinkChanges(state, interfaces, answers);
  absl::Status status;
  if (!lines.empty()) status = commands.Run({"ip", "-force", "-batch", "-"}, lines).status();
  std::vector<std::string> words = WireGuardChanges(state, device, absl::Now());
  if (words.empty()) return status;
  absl::StatusOr<std::string> private_key = std::string();
  if (words[0] == "private-key") private_key = ReadFileContent(state.tunnel->key_file);
  KEELSON_TRY(private_key.status());
  words.insert(words.begin(), {"wg", "set", name});
  const absl::Status set = commands.Run(words, *private_key).status();
  if (set.ok()) return status;
  if (absl::StrContains(set.message(), "Address already in use")) {
    return absl::FailedPreconditionError(absl::StrCat(
        "another program uses UDP port ", state.tunnel->own->port, ", which WireGuard needs"));
  }
  // The message begins with the command, which lists every host.
  const size_t command = std::min(absl::StrJoin(words, " ").size(), set.message().size());
  return absl::FailedPreconditionError(absl::StrCat("wg set", set.message().substr(command)));
}

}  // namespace

TunnelDevice ParseTunnelDevice(std::string_view dump) {
  constexpr size_t kDeviceColumns = 4;
  constexpr size_t kPeerColumns = 8;
  TunnelDevice device;
  for (const absl::string_view line : absl::StrSplit(ToAbsl(dump), '\n')) {
    const std::vector<std::string> columns = absl::StrSplit(line, '\t');
    if (columns.size() == kDeviceColumns) {
      device.public_key = columns[1];
      device.port = columns[2];
    }
    int64_t handshake = 0;
    if (columns.size() != kPeerColumns || !absl::SimpleAtoi(columns[4], &handshake)) continue;
    TunnelDevice::Peer& peer = device.peers[columns[0]];
    peer.endpoint = columns[2];
    if (columns[3] != "(none)") peer.subnets = absl::StrSplit(columns[3], ',');
    peer.handshake = absl::FromUnixSeconds(handshake);
  }
  return device;
}

std::vector<std::string> WireGuardChanges(const NetworkState& state, const TunnelDevice& device,
                                          absl::Time now) {
  const TunnelEnd& own = *state.tunnel->own;
  std::vector<std::string> words;
  const auto add = [&words](std::initializer_list<std::string> more) {
    words.insert(words.end(), more);
  };
  // AppArmor's profile for wg allows no file outside /etc/wireguard.
  if (device.public_key != own.public_key) add({"private-key", "/dev/stdin"});
  if (device.port != absl::StrCat(own.port)) add({"listen-port", absl::StrCat(own.port)});
  const std::map<std::string, TunnelDevice::Peer> desired = DesiredPeers(state);
  for (const auto& [key, peer] : device.peers) {
    if (!desired.contains(key)) add({"peer", key, "remove"});
  }
  for (const auto& [key, peer] : desired) {
    const auto known = device.peers.find(key);
    const bool is_new = known == device.peers.end();
    // The endpoint of a connected peer may be that of its NAT, which only WireGuard knows.
    if (is_new || (!known->second.IsConnected(now) && known->second.endpoint != peer.endpoint)) {
      add({"peer", key, "endpoint", peer.endpoint, "persistent-keepalive", kKeepAliveSeconds});
    }
    if (is_new || known->second.subnets != peer.subnets) {
      add({"peer", key, "allowed-ips", absl::StrJoin(peer.subnets, ",")});
    }
  }
  return words;
}

std::string TunnelLinkChanges(const NetworkState& state, const Interfaces& interfaces,
                              std::string_view ip_answers) {
  const std::string& name = interfaces.tunnel;
  const JsonValue links = TakeJson(ip_answers).value_or(JsonValue::Array());
  const JsonValue routes = TakeJson(ip_answers).value_or(JsonValue::Array());
  std::string lines =
      TunnelDeviceLines(state, name, links.items.empty() ? JsonValue::Object() : links.items[0]);
  std::map<std::string, int64_t> missing = DesiredTunnelRoutes(state);
  for (const JsonValue& route : routes.items) {
    const std::string destination = route.TextOf("dst");
    int64_t mtu = 0;
    for (const JsonValue& metric : route.ItemsOf("metrics")) mtu = metric.IntOf("mtu", mtu);
    const auto desired = missing.find(destination);
    if (desired == missing.end()) {
      absl::StrAppend(&lines, "route del ", destination, " dev ", name, "\n");
    } else if (desired->second == mtu) {
      missing.erase(desired);
    }
  }
  for (const auto& [destination, mtu] : missing) {
    absl::StrAppend(&lines, "route replace ", destination, " dev ", name,
                    mtu > 0 ? absl::StrCat(" mtu lock ", mtu) : "", "\n");
  }
  return lines;
}

absl::StatusOr<TunnelDevice> ReadTunnelDevice(Commands& commands, const Interfaces& interfaces) {
  KEELSON_TRY_VALUE(dump, commands.Run({"wg", "show", interfaces.tunnel, "dump"}, ""));
  return ParseTunnelDevice(dump);
}

absl::Status ReconcileTunnel(Commands& commands, const Interfaces& interfaces,
                             const NetworkState& state, std::string_view links) {
  const bool exists =
      absl::StrContains(ToAbsl(links), absl::StrCat(R"("ifname":")", interfaces.tunnel, "\""));
  if (!state.tunnel) {
    if (!exists) return absl::OkStatus();
    return commands.Run({"ip", "link", "del", interfaces.tunnel}, "").status();
  }
  if (!state.tunnel->own) {
    return absl::FailedPreconditionError(
        "this host has no key for WireGuard; `kvctl tunnel status` names the cause");
  }
  if (!exists) KEELSON_TRY(CreateTunnelDevice(commands, interfaces));
  return ConfigureTunnel(commands, interfaces, state);
}

}  // namespace keelson::net
