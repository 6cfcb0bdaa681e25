#include "cluster/net/network_state.h"

#include <optional>
#include <set>
#include <tuple>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/json_value.h"
#include "base/view.h"
#include "cluster/net/dns/resolv_conf.h"
#include "cluster/net/socket_address.h"

namespace keelson::net {
namespace {

// The smallest packet that every IPv4 host takes, and the largest one there is.
constexpr int kLeastMtu = 576;
constexpr int kMostMtu = 65535;

// Reads values by key and remembers the first that is wrong.
class StateReader {
 public:
  NetworkState Read(const JsonValue& json);
  const absl::Status& status() const { return status_; }

 private:
  void Refuse(const std::string& place, const JsonValue* value, std::string_view want) {
    if (!status_.ok()) return;
    status_ = absl::InvalidArgumentError(
        absl::StrCat("network state: ", place, ": want ", ToAbsl(want), ", not ",
                     value == nullptr ? std::string("nothing") : ToJson(*value).substr(0, 80)));
  }

  Ipv4 Address(const JsonValue& object, std::string_view key, const std::string& place) {
    return Parsed<Ipv4>(object.Find(key), absl::StrCat(place, ToAbsl(key)),
                        "an address such as 10.210.1.9");
  }

  Subnet Net(const JsonValue& object, std::string_view key, const std::string& place) {
    return Parsed<Subnet>(object.Find(key), absl::StrCat(place, ToAbsl(key)),
                          "a subnet such as 10.210.1.0/24");
  }

  template <typename T>
  T Parsed(const JsonValue* value, const std::string& place, std::string_view want) {
    const auto parsed =
        value != nullptr && value->is_text() ? T::Parse(value->text) : std::optional<T>();
    if (!parsed.has_value()) Refuse(place, value, want);
    return parsed.value_or(T());
  }

  int64_t Number(const JsonValue& object, std::string_view key, const std::string& place,
                 int64_t least, int64_t most) {
    const int64_t number = object.IntOf(key, least - 1);
    if (number < least || number > most) {
      Refuse(absl::StrCat(place, ToAbsl(key)), object.Find(key),
             absl::StrCat("a number from ", least, " to ", most));
    }
    return number;
  }

  int Mtu(const JsonValue& object, const std::string& place) {
    return static_cast<int>(Number(object, "mtu", place, kLeastMtu, kMostMtu));
  }

  uint16_t Port(const JsonValue& object, const std::string& place) {
    return static_cast<uint16_t>(Number(object, "port", place, 1, 65535));
  }

  Protocol ProtocolOf(const JsonValue& object, const std::string& place) {
    const std::string text = object.TextOf("protocol", "tcp");
    if (text != "tcp" && text != "udp") {
      Refuse(absl::StrCat(place, "protocol"), object.Find("protocol"), "tcp or udp");
    }
    return text == "udp" ? Protocol::kUdp : Protocol::kTcp;
  }

  std::optional<TunnelEnd> ReadTunnelEnd(const JsonValue* json, const std::string& place);
  RemoteHost ReadHost(const JsonValue& json, const std::string& place);
  Member ReadMember(const JsonValue& json, const std::string& place);
  Network ReadNetwork(const JsonValue& json, const std::string& place);
  PublishedPort ReadPort(const JsonValue& json, const std::string& place);
  void ReadHostSettings(const JsonValue& json, NetworkState& state);
  void ReadRegistry(const JsonValue& json, NetworkState& state);
  void CheckWhole(const NetworkState& state);

  absl::Status status_;
};

std::string Place(std::string_view list, size_t index) {
  return absl::StrCat(ToAbsl(list), "[", index, "].");
}

std::optional<TunnelEnd> StateReader::ReadTunnelEnd(const JsonValue* json,
                                                    const std::string& place) {
  if (json == nullptr) return std::nullopt;
  TunnelEnd end{json->TextOf("public_key"), Port(*json, place)};
  if (!IsTunnelKey(end.public_key)) {
    Refuse(place + "public_key", json->Find("public_key"), "a key of WireGuard");
  }
  return end;
}

RemoteHost StateReader::ReadHost(const JsonValue& json, const std::string& place) {
  RemoteHost host{.name = json.TextOf("name"),
                  .address = Address(json, "address", place),
                  .subnet = Net(json, "subnet", place),
                  .mtu = json.Find("mtu") != nullptr ? Mtu(json, place) : 0,
                  .tunnel = ReadTunnelEnd(json.Find("tunnel"), place + "tunnel."),
                  .is_switching = json.BoolOf("is_switching")};
  if (json.Find("relay") != nullptr) host.relay = json.TextOf("relay");
  return host;
}

Member StateReader::ReadMember(const JsonValue& json, const std::string& place) {
  Member member{.address = Address(json, "address", place),
                .names = json.TextsOf("names"),
                .service = json.TextOf("service"),
                .ready = json.BoolOf("ready"),
                .runs = json.BoolOf("runs", true),
                .network_rank = json.IntOf("network_rank")};
  for (const JsonValue& port : json.ItemsOf("ports")) {
    const std::string port_place = Place(place + "ports", member.ports.size());
    member.ports.push_back(
        {port.TextOf("name"), Port(port, port_place), ProtocolOf(port, port_place)});
  }
  if (json.Find("service_address") != nullptr) {
    member.service_address = Address(json, "service_address", place);
  }
  return member;
}

Network StateReader::ReadNetwork(const JsonValue& json, const std::string& place) {
  Network network{.internal = json.BoolOf("internal"), .names = json.TextsOf("names")};
  for (const JsonValue& member : json.ItemsOf("members")) {
    network.members.push_back(ReadMember(member, Place(place + "members", network.members.size())));
  }
  for (const JsonValue& service : json.ItemsOf("services")) {
    network.services.push_back(
        {Address(service, "address", Place(place + "services", network.services.size())),
         service.TextsOf("names"), service.BoolOf("down")});
  }
  if (json.Find("engine_members") != nullptr) {
    std::vector<Member>& members = network.engine_members.emplace();
    for (const JsonValue& member : json.ItemsOf("engine_members"))
      members.push_back(ReadMember(member, Place(place + "engine_members", members.size())));
  }
  return network;
}

PublishedPort StateReader::ReadPort(const JsonValue& json, const std::string& place) {
  PublishedPort port{.port = Port(json, place),
                     .protocol = ProtocolOf(json, place),
                     .address = json.TextOf("address"),
                     .proxy_protocol = json.BoolOf("proxy_protocol"),
                     .beside_dns = json.BoolOf("beside_dns")};
  if (!port.address.empty() && !SocketAddress::Of(port.address, 0).has_value()) {
    Refuse(place + "address", json.Find("address"), "an IP address, or \"\" for all of the host");
  }
  for (const JsonValue& target : json.ItemsOf("targets")) {
    const std::string target_place = Place(place + "targets", port.targets.size());
    port.targets.push_back({Address(target, "address", target_place), Port(target, target_place)});
  }
  for (const JsonValue& subnet : json.ItemsOf("engine_subnets")) {
    port.engine_subnets.push_back(
        Parsed<Subnet>(&subnet, place + "engine_subnets", "a subnet such as 172.28.0.0/16"));
  }
  return port;
}

void StateReader::ReadHostSettings(const JsonValue& json, NetworkState& state) {
  state.nameservers = json.TextsOf("nameservers");
  for (const JsonValue& dns : json.ItemsOf("container_dns")) {
    state.container_dns.push_back(
        {Address(dns, "address", Place("container_dns", state.container_dns.size())),
         dns.TextsOf("nameservers"),
         dns.BoolOf("uses_engine_dns"),
         {},
         dns.BoolOf("is_guest")});
    for (const auto& [alias, name] : dns.MembersOf("links"))
      state.container_dns.back().links[alias] = name.text;
  }
  if (json.Find("vxlan_port") != nullptr) {
    state.vxlan_port = static_cast<uint16_t>(Number(json, "vxlan_port", "", 1, 65535));
  }
  state.engine_networks = json.TextsOf("engine_networks");
  if (const JsonValue* const tunnel = json.Find("tunnel")) {
    state.tunnel = {ReadTunnelEnd(tunnel->Find("own"), "tunnel.own."), tunnel->TextOf("key_file"),
                    tunnel->BoolOf("encrypts")};
  }
}

void StateReader::ReadRegistry(const JsonValue& json, NetworkState& state) {
  const std::string place = "registry.";
  const auto target = [&](const JsonValue* object) -> std::optional<TargetAddress> {
    if (object == nullptr) return std::nullopt;
    return TargetAddress{Address(*object, "address", place),
                         static_cast<uint16_t>(Number(*object, "port", place, 0, 65535))};
  };
  state.registry_dns = target(json.Find("registry_dns"));
  for (const auto& [name, instances] : json.MembersOf("registry")) {
    for (const JsonValue& one : instances.items) {
      state.registry[name].push_back({*target(&one), target(one.Find("published")),
                                      ProtocolOf(one, place), one.TextsOf("tags"),
                                      one.BoolOf("leader")});
    }
  }
}

void StateReader::CheckWhole(const NetworkState& state) {
  if (!state.range.Contains(state.subnet)) {
    const JsonValue subnet = JsonValue::Text(state.subnet.Text());
    Refuse("subnet", &subnet, absl::StrCat("a part of the range ", state.range.Text()));
  }
  for (const RemoteHost& host : state.hosts) {
    if (host.subnet.prefix == state.subnet.prefix) continue;
    const JsonValue subnet = JsonValue::Text(host.subnet.Text());
    Refuse("hosts", &subnet, "subnets of the same size as this host's");
  }
  for (const std::string& nameserver : state.nameservers) {
    const JsonValue text = JsonValue::Text(nameserver);
    if (!ParseNameserver(nameserver)) Refuse("nameservers", &text, "IP addresses");
  }
  std::set<std::tuple<uint16_t, Protocol, std::string>> seen;
  for (const PublishedPort& port : state.ports) {
    const JsonValue number = JsonValue::Int(port.port);
    if (!seen.emplace(port.port, port.protocol, port.address).second) {
      Refuse("ports", &number, "each port once for an address and protocol");
    }
  }
}

NetworkState StateReader::Read(const JsonValue& json) {
  NetworkState state{.revision = json.IntOf("revision"),
                     .host = json.TextOf("host"),
                     .address = Address(json, "address", ""),
                     .range = Net(json, "range", ""),
                     .subnet = Net(json, "subnet", ""),
                     .mtu = Mtu(json, "")};
  for (const JsonValue& host : json.ItemsOf("hosts")) {
    state.hosts.push_back(ReadHost(host, Place("hosts", state.hosts.size())));
  }
  for (const auto& [name, network] : json.MembersOf("networks")) {
    state.networks[name] = ReadNetwork(network, "networks." + name + ".");
  }
  for (const JsonValue& local : json.ItemsOf("local")) {
    state.local.push_back(Parsed<Ipv4>(&local, "local", "an address such as 10.210.1.9"));
  }
  for (const JsonValue& port : json.ItemsOf("ports")) {
    state.ports.push_back(ReadPort(port, Place("ports", state.ports.size())));
  }
  ReadHostSettings(json, state);
  ReadRegistry(json, state);
  CheckWhole(state);
  return state;
}

}  // namespace

bool IsTunnelKey(std::string_view text) {
  constexpr size_t kKeyBytes = 32;
  std::string bytes;
  return absl::Base64Unescape(ToAbsl(text), &bytes) && bytes.size() == kKeyBytes &&
         absl::Base64Escape(bytes) == text;
}

const char* TextOf(Protocol protocol) { return protocol == Protocol::kTcp ? "tcp" : "udp"; }

bool HaveSamePaths(const NetworkState& a, const NetworkState& b) {
  const auto paths = [](const NetworkState& s) {
    return std::tie(s.host, s.address, s.range, s.subnet, s.mtu, s.vxlan_port, s.tunnel, s.hosts);
  };
  return paths(a) == paths(b);
}

absl::StatusOr<NetworkState> StateParser::Parse(std::string_view json) {
  constexpr std::string_view kKey = R"("hosts":)";
  const size_t key = json.find(kKey);
  const size_t list = key == std::string_view::npos ? json.size() : key + kKey.size();
  const bool repeats = !hosts_.empty() && json.substr(list).starts_with(hosts_json_);
  auto state =
      ParseNetworkState(repeats ? std::string(json).replace(list, hosts_json_.size(), "[]") : json);
  if (!state.ok()) return state;
  if (repeats) {
    state->hosts = hosts_;
  } else {
    hosts_ = state->hosts;
    hosts_json_ = ToJson(hosts_);
  }
  return state;
}

absl::StatusOr<NetworkState> ParseNetworkState(std::string_view json) {
  const auto value = ParseJson(json);
  if (!value.ok()) return value.status();
  if (!value->is_object()) return absl::InvalidArgumentError("network state: want a JSON object");
  StateReader reader;
  NetworkState state = reader.Read(*value);
  if (!reader.status().ok()) return reader.status();
  return state;
}

}  // namespace keelson::net
