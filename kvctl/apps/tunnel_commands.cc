// tunnel status, enable, disable: the encryption of the traffic between hosts.
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/escape.h"
#include "base/json.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/hosts/tunnel.h"
#include "cluster/model/codec.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/edge_output.h"

namespace keelson::kvctl {
namespace {

using model::TunnelMode;

const char* TunnelSummary(TunnelMode mode) {
  if (mode == TunnelMode::kOn) return "The tunnel is on: traffic between hosts is encrypted.";
  if (mode == TunnelMode::kOff) return "The tunnel is off: traffic between hosts is not encrypted.";
  return "The tunnel is being prepared: traffic between hosts is not encrypted until `kvctl "
         "tunnel enable` succeeds.";
}

void PrintTunnelProblems(const control::TunnelState& state, std::ostream& out) {
  for (const std::string& problem : state.problems) out << EscapeMessage(problem) << "\n";
}

void AddTunnelRow(const model::ClusterView& view, const std::string& host, Answer& answer,
                  JsonArray& hosts) {
  const model::TunnelReport* const report = model::FindTunnelReport(view, host);
  const bool encrypts = report != nullptr && report->encrypts;
  const bool works = report != nullptr && !report->error;
  const std::string program = !works ? "" : report->userspace ? "wireguard-go" : "kernel";
  const bool behind_nat = model::IsBehindNat(view, host);
  std::vector<std::string> relayed;
  JsonObject relays;
  for (const auto& [name, other] : view.hosts()) {
    const auto relay = name != host ? model::RelayBetween(view, host, name) : std::nullopt;
    if (!relay) continue;
    relayed.push_back(absl::StrCat(name, " via ", *relay));
    relays.Text(name, *relay);
  }
  answer.rows.push_back({host + (view.IsLive(host) ? "" : " (lost)"), encrypts ? "yes" : "no",
                         works ? program : "-", behind_nat ? "yes" : "no",
                         absl::StrJoin(relayed, ", ")});
  JsonArray problems;
  for (const std::string& problem : model::TunnelProblemsOf(view, host)) {
    problems.Raw(JsonString(problem));
  }
  hosts.Raw(JsonObject()
                .Text("name", host)
                .Bool("live", view.IsLive(host))
                .Bool("encrypts", encrypts)
                .SomeText("wireguard", program)
                .Bool("behind_nat", behind_nat)
                .Raw("relays", relays.Done())
                .Raw("problems", problems.Done())
                .Done());
}

ExitCode RunTunnelStatus(Invocation& invocation) {
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context()).Get());
  const control::TunnelState state = control::TunnelStateOf(view);
  const std::string mode = model::Encode(state.mode).text;
  Answer answer{.columns = {"HOST", "ENCRYPTS", "WIREGUARD", "BEHIND NAT", "RELAYED"}};
  JsonArray hosts;
  for (const auto& [name, host] : view.hosts()) AddTunnelRow(view, name, answer, hosts);
  answer.plain = mode + "\n";
  answer.json = JsonObject().Text("mode", mode).Raw("hosts", hosts.Done()).Done();
  invocation.writer().Show(answer);
  session.WarnIfStale();
  PrintTunnelProblems(state, invocation.err());
  if (!state.problems.empty()) return kFailed;
  invocation.err() << TunnelSummary(state.mode) << "\n";
  return session.ListingExitCode();
}

control::TunnelWait TunnelWaitOf(Invocation& invocation) {
  const auto print =
      [&invocation, last = std::optional<TunnelMode>()](const control::TunnelState& state) mutable {
        if (std::exchange(last, state.mode) == state.mode) return;
        invocation.err() << (state.mode == TunnelMode::kPreparing
                                 ? "Waiting for the hosts to connect by WireGuard\n"
                                 : "Waiting for the hosts to switch\n")
                         << std::flush;
      };
  return {invocation.flags().Duration("wait-timeout"), print};
}

ExitCode ShowTunnelSwitch(const Session& session,
                          const absl::StatusOr<control::TunnelState>& state) {
  Invocation& invocation = session.invocation();
  if (!state.ok()) return session.ReportFailedChange(state.status());
  if (state->problems.empty()) return ShowOutcome(invocation, {}, TunnelSummary(state->mode));
  PrintTunnelProblems(*state, invocation.err());
  invocation.err() << (state->mode == TunnelMode::kPreparing
                           ? "The traffic has not switched, and is not encrypted."
                           : "The switch is not complete.")
                   << " Once the cause is removed, run the command again.\n";
  return kFailed;
}

ExitCode RunTunnelEnable(Invocation& invocation) {
  const Session session(invocation);
  return ShowTunnelSwitch(session,
                          control::EnableTunnel(session.context(), TunnelWaitOf(invocation)).Get());
}

ExitCode RunTunnelDisable(Invocation& invocation) {
  const Session session(invocation);
  const auto force = invocation.flags().Bool("force") ? control::Force::kYes : control::Force::kNo;
  return ShowTunnelSwitch(
      session, control::DisableTunnel(session.context(), force, TunnelWaitOf(invocation)).Get());
}

}  // namespace

std::vector<Command> TunnelCommands() {
  const FlagSpec timeout = {"wait-timeout", FlagSpec::Kind::kDuration, "TIME",
                            "How long the hosts may take", "1m"};
  return {
      {.name = "tunnel status",
       .summary = "Show whether the traffic between hosts is encrypted",
       .details = "RELAYED lists the hosts that a host reaches only through a third one. The "
                  "command exits with 1 if\na host has a problem with the tunnel.\n",
       .examples = "  kvctl tunnel status\n",
       .default_output = OutputFormat::kTable,
       .run = RunTunnelStatus},
      {.name = "tunnel enable",
       .summary = "Encrypt the traffic between hosts with WireGuard",
       .details =
           R"(`kvctl init` does this for a new cluster. Each host needs the package wireguard-tools, and UDP port
7600 open unless it is behind NAT. The traffic switches only after all hosts have connected, and
open connections continue. The command needs an admin.
)",
       .examples = "  kvctl tunnel enable\n",
       .flags = {timeout},
       .run = RunTunnelEnable},
      {.name = "tunnel disable",
       .summary = "Send the traffic between hosts without encryption",
       .details = "The hosts then use VXLAN, which needs UDP port 8472 open between all of them. "
                  "The command needs\nan admin.\n",
       .examples = "  kvctl tunnel disable\n",
       .flags = {timeout,
                 {"force", FlagSpec::Kind::kBool, "", "Even if a host is behind NAT", "false"}},
       .run = RunTunnelDisable}};
}

}  // namespace keelson::kvctl
