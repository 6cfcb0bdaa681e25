// Follows the containers of this host that Keelson did not start, and publishes their instances and
// their memberships in networks as the host's ForeignReport.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "cluster/agent/host.h"
#include "cluster/discovery/engine_names.h"
#include "cluster/discovery/health_checks.h"
#include "cluster/drivers/engine/foreign_api.h"

namespace keelson::discovery {

// Loop thread only. It lives as long as the loop runs anything.
class ForeignContainers {
 public:
  struct Parts {  // The references outlive it.
    client::EventLoop loop;
    engine::Link& link;
    agent::Host& host;
    std::string name;
    std::string range;
    Probe probe;
    std::function<void()> changed;  // The guests or the names have changed.
  };
  explicit ForeignContainers(Parts parts);

  void Start() { scope_.Spawn(ResyncForever()); }
  void OnEngineEvent(const std::string& container);
  // Call it if events may have been lost.
  void Resync();
  void OnViewChanged();

  // Absent until the host has a subnet.
  std::optional<net::Subnet> subnet() const;

  // Keeps a free address for the engine's `endpoint`, or for any other unique name, until Release.
  // With `network`, the address becomes a member at once, before its container runs.
  absl::StatusOr<std::string> Reserve(const std::string& endpoint,
                                      const std::optional<std::string>& network);
  void Release(const std::string& endpoint);
  // Absent unless the endpoint was reserved with a network.
  std::optional<net::Ipv4> MemberAddressOf(const std::string& endpoint) const;

  // Until the engine has been read, these are the guests that the previous agent published.
  std::vector<model::Guest> guests() const;
  void AddDnsSettings(net::NetworkState& state) const;

 private:
  struct Known {
    engine::ForeignContainer container;
    std::vector<std::string> nameservers;
  };
  struct Reservation {
    std::string address;
    std::optional<std::string> network;
  };

  agent::Background ResyncForever();
  agent::Background ReadEngine();
  bool KnowsAddresses() const;
  const model::ForeignReport& LastReport() const;
  void UpdateEngineMembers();
  void Publish();
  void AddContainer(const engine::ForeignContainer& container, model::ForeignReport& report) const;
  void CompleteInstances(model::ForeignReport& report);

  const Parts parts_;
  HealthChecks checks_;
  std::map<std::string, Known> containers_;  // By id.
  std::map<std::string, Reservation> reserved_;
  EngineMembers engine_members_;
  std::set<std::string> outdated_;  // Ids.
  bool must_list_ = false;
  bool reading_ = false;
  bool has_read_ = false;
  bool engine_responds_ = true;
  bool may_have_failed_starts_ = true;  // The agent or the engine has started since the last look.
  std::optional<std::string> address_;  // This and the next come from the view.
  bool meta_variables_ = false;
  std::optional<model::ForeignReport> report_;
  bool published_ = false;  // The last report had content.
  agent::Scope scope_;
};

}  // namespace keelson::discovery
