// The agent's side of network_state.h: it writes the state, and reads the report.
#include "base/json.h"
#include "base/json_value.h"
#include "cluster/net/network_state.h"

namespace keelson::net {
namespace {

template <typename Item, typename Write>
std::string ListJson(const std::vector<Item>& items, Write write) {
  JsonArray list;
  for (const Item& item : items) list.Raw(write(item));
  return list.Done();
}

std::string TextsJson(const std::vector<std::string>& texts) { return ListJson(texts, JsonString); }

std::string TunnelEndJson(const TunnelEnd& end) {
  return JsonObject().Text("public_key", end.public_key).Int("port", end.port).Done();
}

std::string TunnelJson(const Tunnel& tunnel) {
  JsonObject object;
  if (tunnel.own) object.Raw("own", TunnelEndJson(*tunnel.own));
  return object.Text("key_file", tunnel.key_file).Bool("encrypts", tunnel.encrypts).Done();
}

std::string HostJson(const RemoteHost& host) {
  JsonObject object;
  object.Text("address", host.address.Text())
      .Text("subnet", host.subnet.Text())
      .SomeInt("mtu", host.mtu)
      .Text("name", host.name)
      .SomeText("relay", host.relay.value_or(""))
      .SomeBool("is_switching", host.is_switching);
  if (host.tunnel) object.Raw("tunnel", TunnelEndJson(*host.tunnel));
  return object.Done();
}

std::string MemberJson(const Member& member) {
  const auto port_json = [](const MemberPort& port) {
    return JsonObject()
        .SomeText("name", port.name)
        .Int("port", port.port)
        .Text("protocol", TextOf(port.protocol))
        .Done();
  };
  return JsonObject()
      .Text("address", member.address.Text())
      .Raw("names", TextsJson(member.names))
      .Text("service", member.service)
      .Bool("ready", member.ready)
      .Bool("runs", member.runs)
      .Raw("ports", ListJson(member.ports, port_json))
      .SomeText("service_address", member.service_address ? member.service_address->Text() : "")
      .SomeInt("network_rank", member.network_rank)
      .Done();
}

std::string ServiceJson(const Service& service) {
  return JsonObject()
      .Text("address", service.address.Text())
      .Raw("names", TextsJson(service.names))
      .Bool("down", service.down)
      .Done();
}

std::string NetworkJson(const Network& network) {
  JsonObject object;
  object.Bool("internal", network.internal)
      .Raw("names", TextsJson(network.names))
      .Raw("members", ListJson(network.members, MemberJson))
      .Raw("services", ListJson(network.services, ServiceJson));
  if (network.engine_members)
    object.Raw("engine_members", ListJson(*network.engine_members, MemberJson));
  return object.Done();
}

std::string TargetJson(const TargetAddress& target) {
  return JsonObject().Text("address", target.address.Text()).Int("port", target.port).Done();
}

std::string InstanceJson(const RegistryInstance& instance) {
  JsonObject object;
  if (instance.published) object.Raw("published", TargetJson(*instance.published));
  return object.Text("address", instance.target.address.Text())
      .Int("port", instance.target.port)
      .Text("protocol", TextOf(instance.protocol))
      .Raw("tags", TextsJson(instance.tags))
      .SomeBool("leader", instance.leader)
      .Done();
}

std::string PortJson(const PublishedPort& port) {
  JsonObject object;
  const auto subnet_json = [](const Subnet& subnet) { return JsonString(subnet.Text()); };
  if (!port.engine_subnets.empty())
    object.Raw("engine_subnets", ListJson(port.engine_subnets, subnet_json));
  return object.Int("port", port.port)
      .Text("protocol", TextOf(port.protocol))
      .Text("address", port.address)
      .Bool("proxy_protocol", port.proxy_protocol)
      .SomeBool("beside_dns", port.beside_dns)
      .Raw("targets", ListJson(port.targets, TargetJson))
      .Done();
}

std::string DnsJson(const ContainerDns& dns) {
  JsonObject links;
  for (const auto& [alias, name] : dns.links) links.Text(alias, name);
  return JsonObject()
      .Text("address", dns.address.Text())
      .Raw("nameservers", TextsJson(dns.nameservers))
      .Bool("uses_engine_dns", dns.uses_engine_dns)
      .Raw("links", links.Done())
      .SomeBool("is_guest", dns.is_guest)
      .Done();
}

}  // namespace

std::string ToJson(const std::vector<RemoteHost>& hosts) { return ListJson(hosts, HostJson); }

std::string ToJson(const NetworkState& state) { return ToJson(state, ToJson(state.hosts)); }

std::string ToJson(const NetworkState& state, const std::string& hosts) {
  JsonObject networks;
  for (const auto& [name, network] : state.networks) networks.Raw(name, NetworkJson(network));
  JsonObject object;
  if (state.tunnel) object.Raw("tunnel", TunnelJson(*state.tunnel));
  JsonObject registry;
  for (const auto& [name, instances] : state.registry)
    registry.Raw(name, ListJson(instances, InstanceJson));
  if (!state.registry.empty()) object.Raw("registry", registry.Done());
  if (state.registry_dns) object.Raw("registry_dns", TargetJson(*state.registry_dns));
  return object.Text("host", state.host)
      .Text("address", state.address.Text())
      .Text("subnet", state.subnet.Text())
      .Int("mtu", state.mtu)
      .Raw("hosts", hosts)
      .Text("range", state.range.Text())
      .Raw("networks", networks.Done())
      .Raw("local", ListJson(state.local, [](Ipv4 local) { return JsonString(local.Text()); }))
      .Raw("ports", ListJson(state.ports, PortJson))
      .Raw("nameservers", TextsJson(state.nameservers))
      .Raw("container_dns", ListJson(state.container_dns, DnsJson))
      .Int("vxlan_port", state.vxlan_port)
      .Raw("engine_networks", TextsJson(state.engine_networks))
      .Int("revision", state.revision)
      .Done();
}

absl::StatusOr<NetworkReport> ParseNetworkReport(std::string_view json) {
  const auto value = ParseJson(json);
  if (!value.ok()) return value.status();
  NetworkReport report{.problems = value->TextsOf("problems")};
  if (value->Find("error") != nullptr) report.problems.push_back(value->TextOf("error"));
  if (value->Find("tunnel") != nullptr) report.tunnel_problem = value->TextOf("tunnel");
  for (const JsonValue& port : value->ItemsOf("ports")) {
    report.failed_ports.push_back({port.IntOf("port"), port.TextOf("error"),
                                   port.TextOf("protocol"), port.TextOf("address")});
  }
  return report;
}

}  // namespace keelson::net
