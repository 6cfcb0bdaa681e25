// Keeps the overlay, the tunnel, the firewall and the engine's own rules as the state wants them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/net/firewall/engine_firewall.h"
#include "cluster/net/firewall/firewall_keeper.h"
#include "cluster/net/firewall/flows.h"
#include "cluster/net/links/interfaces.h"

namespace keelson::net {

class Commands;

// One thread at a time; every call blocks.
class DataPlane {
 public:
  DataPlane(Commands& commands, FlowTable& flows, KernelTables& tables, Interfaces interfaces,
            uint16_t dns_port = 53);

  // Compares what there is with `state` and changes what differs. Goes on after a failure; returns
  // all that failed.
  std::vector<std::string> Reconcile(const NetworkState& state);

  // Reconcile reads what grows with the cluster only when the hosts have changed, and once after
  // this call: the routes, neighbours and peers of all hosts, and the listing of the firewall.
  void RequestInspection() { paths_.reset(); }
  // Another process is about to write the same rules, which must not count as damage.
  void ExpectSuccessor() { firewall_.RecordListing(); }

  // The result of the last Reconcile for the tunnel. Its failure is a problem only if the state
  // encrypts, so that a switch that cannot be prepared leaves the host healthy.
  const absl::Status& tunnel_status() const { return tunnel_status_; }
  bool has_firewall() const { return firewall_.is_applied(); }
  bool changed_iptables() const { return engine_.changed_iptables(); }

  // Removes all that Reconcile made.
  std::vector<std::string> Remove();

 private:
  absl::Status MendOverlay(const NetworkState& state);
  void MendPaths(const NetworkState& state, std::string_view links,
                 std::vector<std::string>& problems);
  absl::Status EnableHairpin(const std::string& batch);
  absl::Status DeleteStaleFlows(const NetworkState& state);

  Commands& commands_;
  FlowTable& flows_;
  KernelTables& tables_;
  const Interfaces interfaces_;
  EngineFirewall engine_;
  absl::Status tunnel_status_;
  FirewallKeeper firewall_;
  std::optional<NetworkState> paths_;  // a state whose paths the kernel is known to have
  // The targets for which no stale flow is left. Absent if the rules may have been missing since.
  std::optional<ServiceTargets> flows_checked_;
};

}  // namespace keelson::net
