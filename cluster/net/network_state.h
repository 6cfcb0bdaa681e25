// What the agent wants of this host's network: the form in cluster/README.md, checked.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/net/ipv4.h"

namespace keelson::net {

enum class Protocol { kTcp, kUdp };
const char* TextOf(Protocol protocol);

// What the other hosts need to know of a host's WireGuard device.
struct TunnelEnd {
  std::string public_key = {};
  uint16_t port = 0;

  friend bool operator==(const TunnelEnd&, const TunnelEnd&) = default;
};

// Whether the text has the form of a key: 32 bytes in base64.
bool IsTunnelKey(std::string_view text);

// WireGuard adds 60 bytes to a packet, where VXLAN adds 50. The MTUs of a state are those of VXLAN.
inline constexpr int kTunnelExtraBytes = 10;

struct Tunnel {
  std::optional<TunnelEnd> own = {};  // Absent if this host has no key.
  std::string key_file = {};
  // Packets to other hosts take the tunnel, or are dropped. Otherwise the device only receives.
  bool encrypts = false;

  friend bool operator==(const Tunnel&, const Tunnel&) = default;
};

struct RemoteHost {
  std::string name;
  Ipv4 address;  // where its VXLAN and WireGuard packets go
  Subnet subnet;
  int mtu = 0;  // of what its containers take; 0: as this host's
  std::optional<TunnelEnd> tunnel = {};
  std::optional<std::string> relay = {};  // the host that forwards to it in the tunnel
  bool is_switching = false;              // it may still send VXLAN packets

  friend bool operator==(const RemoteHost&, const RemoteHost&) = default;
};

struct MemberPort {
  std::string name;  // "" for most
  uint16_t port = 0;
  Protocol protocol = Protocol::kTcp;

  friend bool operator==(const MemberPort&, const MemberPort&) = default;
};

// A container in a compose network.
struct Member {
  Ipv4 address;
  std::vector<std::string> names = {};
  std::string service = {};
  bool ready = false;
  bool runs = true;  // of one that does not, the name leads nowhere
  std::vector<MemberPort> ports = {};
  std::optional<Ipv4> service_address = {};
  // A container of this host looks a name up in its networks from the lowest rank on.
  int64_t network_rank = 0;

  friend bool operator==(const Member&, const Member&) = default;
};

// A service with a stable address, as one of its networks sees it.
struct Service {
  Ipv4 address;
  std::vector<std::string> names = {};  // its name, and then its aliases
  bool down = false;                    // no container runs, and none is about to start

  friend bool operator==(const Service&, const Service&) = default;
};

struct Network {
  bool internal = false;  // without a way out
  std::vector<Member> members = {};
  std::vector<std::string> names = {};  // those that exist even if no member has them
  std::vector<Service> services = {};
  // For a network with its own subnet: the running containers, with their addresses in it. Their
  // names take the place of those of `members`. Absent if only the engine knows them.
  std::optional<std::vector<Member>> engine_members = {};

  friend bool operator==(const Network&, const Network&) = default;
};

struct TargetAddress {
  Ipv4 address;
  uint16_t port = 0;

  friend auto operator<=>(const TargetAddress&, const TargetAddress&) = default;
};

struct PublishedPort {
  uint16_t port = 0;
  Protocol protocol = Protocol::kTcp;
  std::string address;  // "": all of the host
  bool proxy_protocol = false;
  std::vector<TargetAddress> targets = {};
  bool beside_dns = false;  // the DNS server keeps the same port on the bridge's address
  std::vector<Subnet> engine_subnets = {};  // of the targets' networks with their own subnet

  friend bool operator==(const PublishedPort&, const PublishedPort&) = default;
};

// How a container of this host resolves names, if it differs from the others.
struct ContainerDns {
  Ipv4 address;
  std::vector<std::string> nameservers = {};  // the service's `dns`, in place of the host's
  // The container is also in a network of the engine. It needs the engine's name server unless the
  // state has `engine_members`.
  bool uses_engine_dns = false;
  std::map<std::string, std::string> links = {};  // by alias: a name below service.keelson
  // Keelson did not start the container, so it may have another default route, and may leave.
  bool is_guest = false;

  friend bool operator==(const ContainerDns&, const ContainerDns&) = default;
};

// A healthy instance of a service in the registry.
struct RegistryInstance {
  TargetAddress target;
  std::optional<TargetAddress> published = {};  // for clients outside the container's networks
  Protocol protocol = Protocol::kTcp;
  std::vector<std::string> tags = {};
  bool leader = false;

  friend bool operator==(const RegistryInstance&, const RegistryInstance&) = default;
};

inline constexpr uint16_t kDefaultVxlanPort = 8472;

struct NetworkState {
  int64_t revision = 0;
  std::string host;
  Ipv4 address;
  Subnet range;   // of all hosts together
  Subnet subnet;  // of this host
  int mtu = 0;    // between containers
  std::vector<RemoteHost> hosts = {};
  std::map<std::string, Network> networks = {};
  std::vector<Ipv4> local = {};  // this host's containers
  std::vector<PublishedPort> ports = {};
  std::vector<std::string> nameservers = {};  // IP, IP:PORT or [IP]:PORT
  std::vector<ContainerDns> container_dns = {};
  uint16_t vxlan_port = kDefaultVxlanPort;
  // This host's networks with their own subnet. They depend on the engine's firewall rules.
  std::vector<std::string> engine_networks = {};
  std::optional<Tunnel> tunnel = {};
  std::map<std::string, std::vector<RegistryInstance>> registry = {};  // by service
  std::optional<TargetAddress> registry_dns = {};  // where other machines can ask for those names

  bool encrypts() const { return tunnel && tunnel->encrypts; }

  friend bool operator==(const NetworkState&, const NetworkState&) = default;
};

// Whether both states have the same hosts, and reach them in the same way.
bool HaveSamePaths(const NetworkState& a, const NetworkState& b);

// InvalidArgument names the key, what it holds and what would be right.
absl::StatusOr<NetworkState> ParseNetworkState(std::string_view json);

// Parses one state after another, and skips the list of hosts while its text stays the same.
class StateParser {
 public:
  absl::StatusOr<NetworkState> Parse(std::string_view json);

 private:
  std::vector<RemoteHost> hosts_;
  std::string hosts_json_;
};

std::string ToJson(const NetworkState& state);
std::string ToJson(const std::vector<RemoteHost>& hosts);
// Takes the JSON text `hosts` in place of `state.hosts`.
std::string ToJson(const NetworkState& state, const std::string& hosts);

// The response of the network process to a state.
struct NetworkReport {
  struct FailedPort {
    int64_t port = 0;
    std::string error = {};
    std::string protocol = {};
    std::string address = {};  // empty for all addresses of the host
  };
  std::vector<FailedPort> failed_ports = {};
  std::vector<std::string> problems = {};  // commands that failed, or why the state was refused
  // Why the tunnel does not work. It is among `problems` only if the traffic depends on it.
  std::optional<std::string> tunnel_problem = {};
};
absl::StatusOr<NetworkReport> ParseNetworkReport(std::string_view json);

}  // namespace keelson::net
