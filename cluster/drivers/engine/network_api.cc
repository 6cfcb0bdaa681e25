#include "cluster/drivers/engine/network_api.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace keelson::engine {
namespace {

Network ReadNetwork(const JsonValue& json) {
  Network network{json.TextOf("Id"), json.TextOf("Name"), ReadLabels(Field(json, "Labels"))};
  for (const JsonValue& pool : Field(json, "IPAM").ItemsOf("Config")) {
    network.subnets.push_back(pool.TextOf("Subnet"));
  }
  return network;
}

std::vector<Network> ReadNetworks(const JsonValue& list) {
  std::vector<Network> networks;
  networks.reserve(list.items.size());
  for (const JsonValue& item : list.items) networks.push_back(ReadNetwork(item));
  return networks;
}

JsonValue PoolBody(const AddressPool& pool) {
  JsonValue body = JsonValue::Object({{"Subnet", JsonValue::Text(pool.subnet)}});
  if (pool.range) body.Set("IPRange", JsonValue::Text(*pool.range));
  if (pool.gateway) body.Set("Gateway", JsonValue::Text(*pool.gateway));
  if (!pool.reserved.empty()) body.Set("AuxiliaryAddresses", LabelsBody(pool.reserved));
  return body;
}

JsonValue BridgeOptionsBody(const RoutedBridge& bridge) {
  return LabelsBody(
      {{"com.docker.network.bridge.name", bridge.interface},
       {"com.docker.network.bridge.enable_ip_masquerade", "false"},
       {"com.docker.network.driver.mtu", absl::StrCat(bridge.mtu)},
       {"com.docker.network.bridge.trusted_host_interfaces", bridge.trusted_interface}});
}

}  // namespace

Operation<std::vector<Network>> ListNetworks() {
  return Query({.path = "/networks"}, ReadNetworks);
}

Operation<std::vector<Network>> ListNetworks(const std::string& label) {
  return Query({.path = "/networks", .query = {LabelFilter(label)}}, ReadNetworks);
}

Operation<Network> InspectNetwork(const std::string& network) {
  return Query({.path = "/networks/" + network}, ReadNetwork);
}

Operation<client::Done> CreateNetwork(const BridgeNetwork& network) {
  JsonValue pools = JsonValue::Array();
  for (const AddressPool& pool : network.pools) pools.items.push_back(PoolBody(pool));
  JsonValue body = JsonValue::Object({{"Name", JsonValue::Text(network.name)},
                                      {"CheckDuplicate", JsonValue::Bool(true)},
                                      {"Driver", JsonValue::Text("bridge")},
                                      {"Internal", JsonValue::Bool(network.internal)},
                                      {"IPAM", JsonValue::Object({{"Config", std::move(pools)}})}});
  if (!network.labels.empty()) body.Set("Labels", LabelsBody(network.labels));
  if (network.routed) body.Set("Options", BridgeOptionsBody(*network.routed));
  return Command({.method = "POST", .path = "/networks/create", .body = ToJson(body)});
}

Operation<client::Done> ConnectContainer(const std::string& container,
                                         const EndpointSettings& endpoint) {
  const JsonValue body = JsonValue::Object(
      {{"Container", JsonValue::Text(container)}, {"EndpointConfig", EndpointBody(endpoint)}});
  return Command({.method = "POST",
                  .path = absl::StrCat("/networks/", endpoint.network, "/connect"),
                  .body = ToJson(body)});
}

Operation<client::Done> RemoveNetwork(const std::string& network) {
  return Command({.method = "DELETE", .path = "/networks/" + network});
}

JsonValue EndpointBody(const EndpointSettings& endpoint) {
  JsonValue body = JsonValue::Object();
  if (endpoint.address) {
    body.Set("IPAMConfig",
             JsonValue::Object({{"IPv4Address", JsonValue::Text(*endpoint.address)}}));
  }
  if (!endpoint.aliases.empty()) body.Set("Aliases", JsonValue::Texts(endpoint.aliases));
  if (endpoint.mac) body.Set("MacAddress", JsonValue::Text(*endpoint.mac));
  if (endpoint.interface) {
    body.Set("DriverOpts",
             LabelsBody({{"com.docker.network.endpoint.ifname", *endpoint.interface}}));
  }
  return body;
}

}  // namespace keelson::engine
