// The problems of hosts, of their proxies, and of the tunnel between them.
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/host_health.h"
#include "cluster/model/ingress_records.h"
#include "cluster/model/restore_marks.h"
#include "cluster/model/tunnel.h"
#include "cluster/status/sources.h"

namespace keelson::status {
namespace {

// `message` is a sentence without its subject.
Problem OnHost(Kind kind, const std::string& host, const std::string& message,
               const std::string& advice, std::optional<model::Millis> since = {}) {
  return {.kind = kind,
          .host = host,
          .subject = "host " + host,
          .cause = absl::StrCat(host, " ", message),
          .advice = advice,
          .since = since,
          .what = message,
          .why = ""};
}

constexpr char kFreeSpace[] = "Free space on the host; `docker system df` shows its use.";

std::pair<const char*, const char*> CheckAndAdviceFor(model::HostProblem::Kind kind) {
  using Failed = model::HostProblem::Kind;
  switch (kind) {
    case Failed::kEngine:
      return {"host engine", "Start Docker on the host: `systemctl start docker`."};
    case Failed::kNetwork:
      return {"host network", "Read the agent's log: `journalctl -u kvagent`."};
    case Failed::kDisk:
      return {"host disk", kFreeSpace};
    case Failed::kDns:
      return {"host network", "Allow DNS from the interface keelson0 in the host's firewall."};
    case Failed::kPorts:
      return {"host ports", "Stop the program that holds the port, or publish another one."};
    case Failed::kIsolated:
    case Failed::kPeer:
      break;
  }
  return {"host network", "Check the firewalls and the MTU on and between the hosts."};
}

std::string AdviceOnLoss(const model::ClusterView& view, const std::string& name) {
  return absl::StrCat(model::IsFenced(view, name)
                          ? "Leave the machine off: it is fenced, and could form the former store "
                            "again. To use it or its volumes, start no other fenced machine, and "
                            "admit it with `kvctl node add`. Otherwise add"
                          : "Start the machine and its kvagent. If it is gone for good, add",
                      " a new one, and then run `kvctl node rm ", name, "`.");
}

Problem LossOf(const model::ClusterView& view, const std::string& name, const model::HostView& host,
               model::Millis now) {
  // A starting agent writes its report before it has a lease.
  constexpr model::Millis kLeaseFollowsWithin = 5000;
  return {.kind = Kind::kHostLost,
          .host = name,
          .subject = "host " + name,
          .cause = name + " is lost: its agent does not report",
          .advice = AdviceOnLoss(view, name),
          .quiet = !host.info || now - host.info->reporting_since <= kLeaseFollowsWithin,
          .why = "its agent does not report"};
}

// After an outage of the store, a dead host counts as live until its lease expires. Probes that
// failed while a host was down also outlast its start by a few rounds.
bool MayBeDownOrStarting(const model::ClusterView& view, const std::string& host,
                         model::Millis failed_since, model::Millis now, const Problems& known) {
  constexpr model::Millis kProbesRecoverWithin = 15'000;
  const std::optional<model::HostInfo>& info = view.hosts().at(host).info;
  if (info && failed_since < info->reporting_since &&
      now - info->reporting_since < kProbesRecoverWithin)
    return true;
  return absl::c_any_of(known, [&host](const Problem& problem) {
    return problem.kind == Kind::kMemberDown && problem.host == host;
  });
}

// The host that does not respond to pings, if that is the problem of the host `name`.
std::optional<std::string> SilentHostOf(const model::HostProblem& failed, const std::string& name,
                                        const model::HostConditions& conditions) {
  if (failed.kind == model::HostProblem::Kind::kIsolated) return name;
  if (failed.kind != model::HostProblem::Kind::kPeer) return std::nullopt;
  for (const auto& [peer, probe] : conditions.peers) {
    if (failed.message.ends_with(absl::StrCat(" ", peer, ": ", probe.message))) return peer;
  }
  return std::nullopt;
}

void AddReported(const model::ClusterView& view, const std::string& name,
                 const model::HostConditions& conditions, model::Millis now, Problems& out) {
  for (const model::HostProblem& failed : model::ProblemsOf(view, name)) {
    const std::optional<std::string> silent = SilentHostOf(failed, name, conditions);
    if (silent && MayBeDownOrStarting(view, *silent, failed.since, now, out)) {
      const std::string message =
          *silent == name
              ? "does not respond to pings, and may be down or starting"
              : absl::StrCat("cannot reach ", *silent, ", which may be down or starting");
      out.push_back(OnHost(
          Kind::kHostProblem, name, message,
          absl::StrCat("If ", *silent, " runs and this lasts, check the firewalls and the MTU."),
          failed.since));
      out.back().severity = Severity::kWarning;
      continue;
    }
    const auto [check, advice] = CheckAndAdviceFor(failed.kind);
    out.push_back(OnHost(Kind::kHostProblem, name, failed.message, advice, failed.since));
    out.back().check = check;
  }
  // It stays while the disk is full, or its alert would end just when things get worse.
  if (const auto& reserve = conditions.disk_reserve; HasFailed(reserve)) {
    out.push_back(OnHost(Kind::kDiskLow, name, "is low on disk space: " + reserve->message,
                         kFreeSpace, reserve->since));
  }
  const auto* const proxy = view.records().Find<model::IngressReport>({.scope = name});
  if (proxy != nullptr && proxy->error) {
    out.push_back(
        OnHost(Kind::kProxyDown, name, "has a proxy that fails: " + *proxy->error,
               "Check that HAProxy is installed on the host, and that ports 80 and 443 are free.",
               proxy->error_since));
  } else if (proxy != nullptr && proxy->outdated) {
    out.push_back(OnHost(Kind::kProxyDown, name,
                         "still runs the former HAProxy: " + *proxy->outdated,
                         "Install the package haproxy on the host again.", proxy->outdated_since));
  }
}

}  // namespace

void AddHostProblems(const model::ClusterView& view, model::Millis now, Problems& out) {
  const model::TunnelMode mode = model::TunnelModeOf(view);
  if (mode == model::TunnelMode::kPreparing) {
    out.push_back({.kind = Kind::kTunnel,
                   .subject = "the cluster",
                   .cause = "the switch to the tunnel is unfinished, so traffic is not encrypted",
                   .advice = "Run `kvctl tunnel enable` again, or `kvctl tunnel disable`."});
  }
  for (const auto& [name, host] : view.hosts()) {
    const size_t first = out.size();
    if (!host.live) out.push_back(LossOf(view, name, host, now));
    if (!host.info) continue;
    if (host.live) AddReported(view, name, host.info->conditions, now, out);
    for (const std::string& message : model::TunnelProblemsOf(view, name)) {
      out.push_back(OnHost(Kind::kTunnel, name, message, "`kvctl tunnel status` lists all hosts."));
      if (mode == model::TunnelMode::kOn) out.back().severity = Severity::kFailure;
    }
    // A drained host is expected to go down. While it runs, it keeps data and serves routes.
    for (size_t i = first; i < out.size() && host.drained(); ++i)
      out[i].quiet |= out[i].kind != Kind::kDiskLow && out[i].kind != Kind::kProxyDown;
  }
}

}  // namespace keelson::status
