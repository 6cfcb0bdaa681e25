// Keeps the overlay, the tunnel, the firewall and the engine's own rules as the state wants them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/net/engine_firewall.h"
#include "cluster/net/firewall.h"
#include "cluster/net/flows.h"
#include "cluster/net/interfaces.h"

namespace keelson::net {

class Commands;
struct NetworkState;

// One thread at a time; every call blocks.
class DataPlane {
 public:
  DataPlane(Commands& commands, FlowTable& flows, Interfaces interfaces);

  // Compares what there is with `state` and changes what differs. Goes on after a failure; returns
  // all that failed.
  std::vector<std::string> Reconcile(const NetworkState& state);

  // The result of the last Reconcile for the tunnel. Its failure is a problem only if the state
  // encrypts, so that a switch that cannot be prepared leaves the host healthy.
  const absl::Status& tunnel_status() const { return tunnel_status_; }

  // Removes all that Reconcile made.
  std::vector<std::string> Remove();

 private:
  absl::Status MendOverlay(const NetworkState& state);
  absl::Status MendFirewall(const NetworkState& state,
                            const std::optional<std::string>& bridge_mac);
  absl::Status EnableHairpin(const std::string& batch);
  absl::Status DeleteStaleFlows(const NetworkState& state);
  absl::StatusOr<std::string> ListFirewall();

  Commands& commands_;
  FlowTable& flows_;
  const Interfaces interfaces_;
  EngineFirewall engine_;
  absl::Status tunnel_status_;
  std::optional<FirewallPlan> firewall_;  // what was made last, if that went well
  std::string listed_;                    // what nft showed after that
  // The targets for which no stale flow is left. Absent if the rules may have been missing since.
  std::optional<ServiceTargets> flows_checked_;
};

}  // namespace keelson::net
