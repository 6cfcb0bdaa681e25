// Binds cluster/discovery to the real engine, sockets and threads.
#pragma once

#include <optional>
#include <string>

#include "cluster/agent/network/net_link.h"
#include "cluster/api/discovery_calls.h"
#include "cluster/discovery/foreign_containers.h"
#include "cluster/discovery/index_keeper.h"
#include "cluster/discovery/registry_keeper.h"
#include "cluster/discovery/templates.h"
#include "cluster/kvagent/agent_flags.h"
#include "cluster/kvagent/http_ports.h"
#include "cluster/net/commands.h"

namespace keelson::agent {

// Where the engine looks for the network driver.
std::string PluginSocketOf(const AgentFlags& flags);

// Loop thread only, unless a method says otherwise. It lives as long as the process.
class HostDiscovery {
 public:
  // The references outlive it. It calls `events.changed` if the network needs a new state.
  HostDiscovery(const AgentFlags& flags, const Host::Parts& parts, Host& host,
                const Host::Events& events, const engine::Docker& docker, const NetLink& network);

  // Call it before Host::Start.
  void Start();
  void OnViewChanged();

  discovery::Templates& templates() { return templates_; }
  std::vector<model::Guest> guests() const { return foreign_.guests(); }
  void AddTo(net::NetworkState& state) const;

  // Any other thread. Respond returns nothing unless the path is /services or /targets.
  api::DiscoveryHandler Handler();
  bool HasApplied(int64_t store_revision) const { return templates_.HasApplied(store_revision); }
  std::optional<std::string> Respond(const HttpCall& call);

 private:
  template <typename T>
  absl::StatusOr<T> OnLoop(std::function<absl::StatusOr<T>()> work);
  discovery::Probe ProbeOnWorkers();
  Background Tick();
  absl::Status ServePlugin();
  absl::Status AwaitDns(const std::string& endpoint);  // On the plugin's thread.
  absl::StatusOr<registry::Instance> FindInstance(const std::string& service,
                                                  const std::string& id) const;
  absl::Status ChangeGuest(api::GuestAction action, model::Guest guest);
  Background ReleaseLater(std::string reservation, absl::Duration delay);

  const AgentFlags& flags_;
  const client::EventLoop loop_;
  Host& host_;
  const Host::Events events_;
  const engine::Docker& docker_;
  const NetLink& network_;
  net::SystemCommands commands_;
  engine::Workers checkers_;
  discovery::ForeignContainers foreign_;
  discovery::Templates templates_;
  discovery::IndexKeeper index_;
  discovery::RegistryKeeper registry_;
  Scope scope_;
};

}  // namespace keelson::agent
