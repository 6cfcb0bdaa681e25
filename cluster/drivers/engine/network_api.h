// Operations on the engine's networks. The parameter `network` is an id or a name.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/drivers/engine/container.h"
#include "cluster/drivers/engine/operation.h"

namespace keelson::engine {

struct Network {
  std::string id = {};
  std::string name = {};
  Labels labels = {};
  std::vector<std::string> subnets = {};  // "172.28.0.0/16"
};

struct AddressPool {
  std::string subnet = {};
  std::optional<std::string> range = {};  // the part of the subnet that the engine assigns
  std::optional<std::string> gateway = {};
  std::map<std::string, std::string> reserved = {};  // addresses by name
};

// The settings of a bridge that something else than the engine routes and masquerades.
struct RoutedBridge {
  std::string interface = {};
  int64_t mtu = 0;
  // Engines from version 28 on drop packets from other interfaces; older ones ignore the option.
  std::string trusted_interface = {};
};

struct BridgeNetwork {
  std::string name = {};
  bool internal = false;
  std::vector<AddressPool> pools = {};
  Labels labels = {};
  std::optional<RoutedBridge> routed = {};
};

// A container's attachment to one network.
struct EndpointSettings {
  std::string network = {};
  std::optional<std::string> address = {};  // if unset, the engine chooses one
  std::vector<std::string> aliases = {};    // for the engine's DNS
  std::optional<std::string> mac = {};
  std::optional<std::string> interface = {};  // its name in the container, from Docker 28 on
};

Operation<std::vector<Network>> ListNetworks();
Operation<std::vector<Network>> ListNetworks(const std::string& label);
Operation<Network> InspectNetwork(const std::string& network);
Operation<client::Done> CreateNetwork(const BridgeNetwork& network);
Operation<client::Done> ConnectContainer(const std::string& container,
                                         const EndpointSettings& endpoint);
// Fails while a container is attached.
Operation<client::Done> RemoveNetwork(const std::string& network);

// Docker's form of `endpoint`, for container_body.cc.
JsonValue EndpointBody(const EndpointSettings& endpoint);

}  // namespace keelson::engine
