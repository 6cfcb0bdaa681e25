#include "cluster/net/data_plane.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "cluster/net/commands.h"
#include "cluster/net/links/bridge_ports.h"
#include "cluster/net/links/overlay.h"
#include "cluster/net/links/tunnel.h"

namespace keelson::net {
namespace {

void Collect(const absl::Status& status, std::vector<std::string>& problems) {
  if (!status.ok()) problems.emplace_back(ToStd(status.message()));
}

// A VPN may consult a table with a default route before the main one, as Tailscale does for an exit
// node. This rule comes earlier, and accepts only routes to parts of the range.
constexpr char kRulePriority[] = "1205";

std::vector<std::string> AddRoutingRule(const Subnet& range) {
  return {"ip",
          "rule",
          "add",
          "pref",
          kRulePriority,
          "to",
          range.Text(),
          "lookup",
          "main",
          "suppress_prefixlength",
          absl::StrCat(range.prefix)};
}

}  // namespace

DataPlane::DataPlane(Commands& commands, FlowTable& flows, KernelTables& tables,
                     Interfaces interfaces, uint16_t dns_port)
    : commands_(commands),
      flows_(flows),
      tables_(tables),
      interfaces_(std::move(interfaces)),
      engine_(commands, interfaces_, dns_port),
      firewall_(commands, tables, interfaces_) {}

std::vector<std::string> DataPlane::Reconcile(const NetworkState& state) {
  std::vector<std::string> problems;
  const std::string links =
      commands_.Run({"ip", "-json", "-details", "link", "show"}, "").value_or("");
  const BridgePorts bridge = ReadBridgePorts(links, interfaces_);
  Collect(EnableHairpin(bridge.enable_hairpin), problems);
  // The firewall comes first: no container is reached before the rules about it hold.
  const auto firewall = firewall_.Reconcile(state, bridge.mac);
  Collect(firewall.status(), problems);
  if (!firewall.ok() || *firewall == FirewallKeeper::Found::kDamaged) flows_checked_.reset();
  if (firewall.ok()) Collect(tables_.RestoreForwarding(), problems);
  if (!paths_ || !HaveSamePaths(*paths_, state)) {
    MendPaths(state, links, problems);
    firewall_.RecordListing();
  }
  for (std::string& problem : engine_.Reconcile(state)) problems.push_back(std::move(problem));
  // Without the new rules, a flow would find its old container again.
  if (firewall.ok()) Collect(DeleteStaleFlows(state), problems);
  return problems;
}

void DataPlane::MendPaths(const NetworkState& state, std::string_view links,
                          std::vector<std::string>& problems) {
  // It fails if the rule exists, or if the kernel has no policy routing and so needs no rule.
  commands_.Run(AddRoutingRule(state.range), "").IgnoreError();
  // The path that carries the traffic is complete before the other one is taken down.
  if (!state.encrypts()) Collect(MendOverlay(state), problems);
  tunnel_status_ = ReconcileTunnel(commands_, interfaces_, state, links);
  if (state.encrypts()) {
    Collect(tunnel_status_, problems);
    Collect(MendOverlay(state), problems);
  }
  paths_ = problems.empty() && tunnel_status_.ok() ? std::optional(state) : std::nullopt;
}

absl::Status DataPlane::EnableHairpin(const std::string& batch) {
  if (batch.empty()) return absl::OkStatus();
  const absl::Status done = commands_.Run({"ip", "-force", "-batch", "-"}, batch).status();
  // A container may have exited since the ports were listed.
  const bool is_gone = absl::StrContains(done.message(), "Cannot find device") ||
                       absl::StrContains(done.message(), "No such device") ||
                       absl::StrContains(done.message(), "not supported");
  return is_gone ? absl::OkStatus() : done;
}

absl::Status DataPlane::DeleteStaleFlows(const NetworkState& state) {
  ServiceTargets targets = TargetsOf(state);
  if (flows_checked_ == targets) return absl::OkStatus();
  const bool had_services = flows_checked_ && !flows_checked_->by_service.empty();
  if (had_services || !targets.by_service.empty()) {
    absl::Status deleted =
        flows_.DeleteIf([&](const Flow& flow) { return IsStale(flow, state.range, targets); });
    if (!deleted.ok()) return deleted;
  }
  flows_checked_ = std::move(targets);
  return absl::OkStatus();
}

absl::Status DataPlane::MendOverlay(const NetworkState& state) {
  // Both fail if there is no such device yet.
  const auto answers =
      commands_.Run({"ip", "-json", "-details", "-batch", "-"}, OverlayQuestions(interfaces_));
  const auto fdb = commands_.Run({"bridge", "-json", "fdb", "show", "dev", interfaces_.vxlan}, "");
  const OverlayBatch batch =
      OverlayChanges(state, interfaces_, answers.ok() ? *answers : "", fdb.ok() ? *fdb : "");
  if (!batch.ip.empty()) {
    const auto done = commands_.Run({"ip", "-force", "-batch", "-"}, batch.ip);
    if (absl::StrContains(done.status().message(), "Address already in use")) {
      return absl::FailedPreconditionError(
          absl::StrCat("another program uses the VXLAN port, UDP ", state.vxlan_port,
                       ": stop it, or give all hosts another --vxlan-port"));
    }
    if (!done.ok()) return done.status();
  }
  if (!batch.bridge.empty()) {
    const auto done = commands_.Run({"bridge", "-force", "-batch", "-"}, batch.bridge);
    if (!done.ok()) return done.status();
  }
  return absl::OkStatus();
}

std::vector<std::string> DataPlane::Remove() {
  std::vector<std::string> problems;
  paths_.reset();
  engine_.Remove();
  commands_.Run({"ip", "rule", "del", "pref", kRulePriority, "lookup", "main"}, "").IgnoreError();
  Collect(firewall_.Remove(), problems);
  for (const std::string& device : {interfaces_.vxlan, interfaces_.tunnel}) {
    if (!commands_.Run({"ip", "link", "show", "dev", device}, "").ok()) continue;
    Collect(commands_.Run({"ip", "link", "del", device}, "").status(), problems);
  }
  return problems;
}

}  // namespace keelson::net
