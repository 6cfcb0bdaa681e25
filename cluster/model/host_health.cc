#include "cluster/model/host_health.h"

#include <algorithm>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/mutants.h"

namespace keelson::model {
namespace {

const HostConditions* ConditionsIfLive(const std::map<std::string, HostView>& hosts,
                                       const std::string& name) {
  const auto found = hosts.find(name);
  if (found == hosts.end() || !found->second.live || !found->second.info) return nullptr;
  return &found->second.info->conditions;
}

const Condition* FailedProbe(const ClusterView& view, const std::string& from,
                             const std::string& to) {
  const HostConditions* const conditions = ConditionsIfLive(view.hosts(), from);
  if (conditions == nullptr || !view.IsLive(to) || kMutantFailedProbesIgnored) return nullptr;
  const auto probe = conditions->peers.find(to);
  return probe != conditions->peers.end() && !probe->second.ok ? &probe->second : nullptr;
}

// Whether the failures that `prober` reports can be held against their targets.
bool ReachesSomePeer(const std::map<std::string, HostView>& hosts, const HostConditions& prober) {
  return absl::c_any_of(prober.peers, [&hosts](const auto& peer) {
    return peer.second.ok && ConditionsIfLive(hosts, peer.first) != nullptr;
  });
}

// The failure is as young as its youngest report.
Condition CombineProbes(const std::vector<const Condition*>& probes) {
  Condition combined = *probes.front();
  for (const Condition* const probe : probes) {
    combined.since = std::max(combined.since, probe->since);
    combined.lasting = combined.lasting && probe->lasting;
  }
  return combined;
}

}  // namespace

const char* ProblemName(HostProblem::Kind kind) {
  constexpr const char* kNames[] = {"engine down", "network down", "unreachable",     "disk full",
                                    "DNS blocked", "port blocked", "peer unreachable"};
  static_assert(std::size(kNames) == static_cast<size_t>(HostProblem::Kind::kPeer) + 1);
  return kNames[static_cast<size_t>(kind)];
}

std::vector<HostProblem> OwnProblemsOf(const HostView& host) {
  using Kind = HostProblem::Kind;
  std::vector<HostProblem> problems;
  if (!host.live || !host.info) return problems;
  const auto add = [&problems](Kind kind, const std::optional<Condition>& condition,
                               const char* summary) {
    if (!HasFailed(condition)) return;
    problems.push_back({kind, absl::StrCat(summary, ": ", condition->message), condition->since});
  };
  const HostConditions& conditions = host.info->conditions;
  add(Kind::kEngine, conditions.engine, "has no working container engine");
  add(Kind::kNetwork, conditions.network, "has no working container network");
  add(Kind::kIsolated, host.isolation, "has containers that other hosts cannot reach");
  add(Kind::kDisk, conditions.disk, "has a full disk");
  add(Kind::kDns, conditions.dns, "has containers that cannot resolve names");
  add(Kind::kPorts, conditions.ports, "cannot open a published port");
  return problems;
}

bool IsBroken(const HostView& host) {
  return absl::c_any_of(OwnProblemsOf(host),
                        [](const HostProblem& problem) { return problem.BlocksNewContainers(); });
}

std::vector<HostProblem> ProblemsOf(const ClusterView& view, const std::string& host) {
  const HostConditions* const conditions = ConditionsIfLive(view.hosts(), host);
  if (conditions == nullptr) return {};
  const HostView& self = view.hosts().at(host);
  std::vector<HostProblem> problems = OwnProblemsOf(self);
  if (self.isolation) return problems;
  for (const auto& [peer, probe] : conditions->peers) {
    if (FailedProbe(view, host, peer) == nullptr || view.hosts().at(peer).isolation) continue;
    problems.push_back({HostProblem::Kind::kPeer,
                        absl::StrCat("cannot reach the containers of ", peer, ": ", probe.message),
                        probe.since});
  }
  return problems;
}

bool IsExpectedOn(const HostInfo& host, const FailedPort& port) {
  return port.address.empty() || port.address == ClusterPort::kAnyAddress || port.address == "::" ||
         port.address == host.address;
}

const Condition* FailedProbeBetween(const ClusterView& view, const std::string& one,
                                    const std::string& other) {
  const Condition* const forward = FailedProbe(view, one, other);
  return forward != nullptr ? forward : FailedProbe(view, other, one);
}

bool CanReach(const ClusterView& view, const std::string& from, const std::string& to) {
  if (from == to) return true;
  const auto target = view.hosts().find(to);
  return target != view.hosts().end() && !target->second.isolation &&
         FailedProbe(view, from, to) == nullptr;
}

std::map<std::string, Condition> IsolatedHosts(const std::map<std::string, HostView>& hosts) {
  const size_t min_witnesses = kMutantOneProbeBlames ? 1 : 2;
  std::map<std::string, std::vector<const Condition*>> failures;  // by target
  std::set<std::string_view> reached;
  size_t live = 0;
  for (const auto& [name, host] : hosts) {
    if (!host.live || !host.info || kMutantFailedProbesIgnored) continue;
    ++live;
    const bool is_witness = ReachesSomePeer(hosts, host.info->conditions);
    for (const auto& [peer, probe] : host.info->conditions.peers) {
      if (probe.ok && !kMutantOneProbeBlames) reached.insert(peer);
      if (!probe.ok && is_witness) failures[peer].push_back(&probe);
    }
  }
  std::map<std::string, Condition> isolated;
  for (const auto& [name, probes] : failures) {
    if (ConditionsIfLive(hosts, name) == nullptr || reached.contains(name)) continue;
    if (probes.size() >= min_witnesses) isolated[name] = CombineProbes(probes);
  }
  if (2 * isolated.size() >= live && !kMutantOneProbeBlames) isolated.clear();
  return isolated;
}

}  // namespace keelson::model
