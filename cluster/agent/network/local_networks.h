// Networks to which the compose file gives a subnet. Each is a bridge of the engine on the one host
// that runs its containers. All other compose networks share the overlay network.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cluster/agent/background.h"
#include "cluster/drivers/engine/container_body.h"
#include "cluster/drivers/engine/link.h"
#include "cluster/model/allocation.h"
#include "cluster/net/ipv4.h"

namespace keelson::agent {

// Marks the engine's networks that an agent created. The value is the application's name for it.
inline constexpr char kNetworkLabel[] = "keelson.network";

// The engine's networks that a container joins. It has an address in each.
struct Attachments {
  bool overlay = true;
  std::vector<engine::EndpointSettings> local = {};
  // All networks of the overlay share one interface, which gets the first of their MAC addresses.
  std::optional<std::string> overlay_mac = {};
  std::optional<std::string> overlay_interface = {};  // the same for its name

  // Whether `network`, by the engine's name, is one of the local ones.
  bool Contains(const std::string& network) const;
};
Attachments AttachmentsOf(const model::Allocation& allocation);

// The engine's name for one of the container's networks, if that is a local one.
std::optional<std::string> EngineNetworkOf(const model::Allocation& allocation,
                                           const std::string& network);

// The subnets of the container's local networks.
std::vector<net::Subnet> EngineSubnetsOf(const model::Allocation& allocation);

// Chooses the network that the container is created in, and how its names and ports work.
// `gateway` is the host's address in the overlay network.
void SetNetworkOptions(const Attachments& attachments, const std::string& gateway,
                       engine::ContainerOptions& options);

// Loop thread only. It lives as long as the loop runs anything.
class LocalNetworks {
 public:
  // `link` outlives it.
  LocalNetworks(client::EventLoop loop, engine::Link& link);

  // FailedPrecondition if this host cannot have one of the allocation's networks.
  client::Future<Done> CreateMissing(model::Allocation allocation, std::string gateway);

  // Connects a container that does not run yet to the local networks that it lacks.
  client::Future<Done> Connect(model::Allocation allocation, engine::Container container);

  // Connects a stopped container to all its networks again. The engine remembers a network by its
  // id, which is new if the network was removed and created again.
  client::Future<Done> Reconnect(model::Allocation allocation, engine::Container container);

  client::Future<Done> RemoveUnused(std::function<bool(const std::string& network)> is_used);

 private:
  client::Future<Done> CreateMissingInTurn(const model::Allocation& allocation,
                                           const std::string& gateway);
  client::Future<Done> Create(const std::string& name, const model::NetworkSpec& network,
                              const std::string& gateway);

  const client::EventLoop loop_;
  engine::Link& link_;
  std::deque<client::Promise<Done>> turns_;  // of the calls of CreateMissing; the front one runs
  bool may_have_networks_ = true;            // false spares RemoveUnused its request
};

}  // namespace keelson::agent
