#include "cluster/control/waits/reachability.h"

#include <algorithm>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/containers/container_agents.h"
#include "cluster/control/containers/tasks.h"
#include "cluster/model/endpoint_index.h"
#include "cluster/model/keys.h"

namespace keelson::control {
namespace {

// The problems of the other hosts are known already, and concern only the containers on them.
bool ServesPorts(const model::HostView& host) {
  return host.live && host.info && !host.drained() && host.info->conditions.network &&
         host.info->conditions.network->ok;
}

void AddPublishedPorts(const model::Task& task, std::set<model::ClusterPort>* ports) {
  if (task.status->address.empty()) return;
  for (const model::PortSpec& port : task.allocation->spec->ports) {
    const std::optional<model::ClusterPort> published = model::ClusterPortOf(port);
    if (published && (port.protocol == "tcp" || port.protocol == "udp")) ports->insert(*published);
  }
}

}  // namespace

Future<ReachabilityWait::State> ReachabilityWait::Check(const model::ClusterView& view) {
  // A host retries a port after 3 s, and its agent asks for the result every 2 s.
  constexpr absl::Duration kFaultMayPass = absl::Seconds(8);
  constexpr absl::Duration kHostsHaveReported = absl::Seconds(3);
  const client::EventLoop::Instant now = client::EventLoop(context_.client).Now();
  if (!first_check_) first_check_ = now;
  const absl::Duration waited = now - *first_check_;
  const State faulty = waited < kFaultMayPass ? State::kUndecided : State::kUnreachable;
  Ports ports;
  int64_t revision = 0;  // Of the newest status of a container that other hosts can reach.
  for (const auto* const entry : view.TasksOf(app_)) {
    const model::Task& task = entry->second;
    if (!task.allocation || task.allocation->is_job() || task.allocation->stopped) continue;
    if (!task.status || !task.status->running || !view.IsLive(entry->first.host)) continue;
    if (services_ && !services_->contains(task.allocation->service())) continue;
    const std::optional<model::TaskProblem> known = model::ProblemOf(view, *task.allocation);
    // Without DNS a container still serves, but it cannot reach the other services.
    const std::optional<model::HostInfo>& host = view.hosts().at(entry->first.host).info;
    const bool lacks_dns =
        host && model::HasFailed(host->conditions.dns) && !task.allocation->spec->networks.empty();
    if (known && (known->unreachable || lacks_dns)) {
      problem_ = known->message;
      co_return faulty;
    }
    AddPublishedPorts(task, &ports);
    if (!task.status->address.empty())
      revision = std::max(revision, view.RevisionOf(TaskStatusKey(entry->first)));
  }
  KEELSON_AWAIT_OK(AskHosts(view, ports));
  if (const std::optional<std::string> closed = FindClosedPort(view, ports)) {
    problem_ = *closed;
    co_return faulty;
  }
  if (waited < kHostsHaveReported && MayFailToOpen(view, ports)) co_return State::kUndecided;
  KEELSON_AWAIT_OK(AwaitNetworks(view, revision));
  co_return State::kReachable;
}

// One host that is overloaded must not fail the deployments of all applications.
Future<Done> ReachabilityWait::AwaitNetworks(const model::ClusterView& view, int64_t revision) {
  if (revision == 0 || context_.containers == nullptr || !context_.agents.ok()) co_return Done();
  // With the index, a host does not follow the revisions of all containers.
  const client::KeyRange key = client::KeyRange::Key(model::IndexState::kKeys);
  const client::CallOptions stale{.read = {.stale_ok = true}};
  KEELSON_AWAIT_RESULT(index, context_.client.kv().GetAsync(key, client::GetOptions(), stale));
  if (!index.ok() || !index->kvs.empty()) co_return Done();
  // The services are ready, so the caller's timeout must not expire.
  model::Millis timeout = 10'000;
  if (deadline_) timeout = std::min(timeout, (*deadline_ - context_.now()) / 3);
  const client::EventLoop loop(context_.client);
  const client::EventLoop::Instant end = loop.Now() + absl::Milliseconds(timeout);
  std::set<std::string> late;
  for (const auto& [name, host] : view.hosts()) {
    if (ServesPorts(host) && !silent_hosts_.contains(name)) late.insert(name);
  }
  while (true) {
    KEELSON_AWAIT_OK(KeepLateHosts(view, revision, &late));
    if (late.empty() || loop.Now() >= end) break;
    KEELSON_AWAIT_OK(context_.Sleep(absl::Milliseconds(10)));  // Only this can be cancelled.
  }
  const model::HostProblem problem{
      model::HostProblem::Kind::kDns,
      "has not applied the change yet, so its name server and its ports may lack the containers"};
  for (const std::string& name : late) context_.Report(HostTrouble{name, problem});
  co_return Done();
}

Future<Done> ReachabilityWait::KeepLateHosts(const model::ClusterView& view, int64_t revision,
                                             std::set<std::string>* hosts) {
  constexpr absl::Duration kTimeout = absl::Seconds(1);
  std::vector<std::pair<std::string, Future<bool>>> calls;
  for (const std::string& name : *hosts) {
    const api::HostAddress agent = AgentAddress(name, view.hosts().at(name).info.value());
    calls.emplace_back(name, context_.containers->AwaitNetwork(agent, revision, kTimeout));
  }
  for (auto& call : calls) {
    KEELSON_AWAIT_RESULT(applied, std::move(call.second));
    if (applied.value_or(true)) hosts->erase(call.first);
  }
  co_return Done();
}

Future<Done> ReachabilityWait::AskHosts(const model::ClusterView& view, const Ports& ports) {
  if (ports.empty() || !context_.agents.ok()) co_return Done();
  std::vector<std::pair<std::string, Future<Ports>>> calls;
  for (const auto& [name, host] : view.hosts()) {
    if (!ServesPorts(host) || silent_hosts_.contains(name)) continue;
    const auto known = open_ports_.find(name);
    if (known != open_ports_.end() && absl::c_includes(known->second, ports)) continue;
    calls.emplace_back(name,
                       (*context_.agents)->ListOpenPorts(AgentAddress(name, *host.info), app_));
  }
  for (auto& call : calls) {
    KEELSON_AWAIT_RESULT(open, std::move(call.second));
    if (open.ok()) {
      open_ports_[call.first] = *std::move(open);
    } else {
      open_ports_.erase(call.first);
      silent_hosts_.insert(call.first);
    }
  }
  co_return Done();
}

std::optional<std::string> ReachabilityWait::FindClosedPort(const model::ClusterView& view,
                                                            const Ports& ports) const {
  for (const model::ClusterPort& port : ports) {
    bool may_be_open = open_ports_.empty();
    for (const auto& [name, host] : view.hosts()) {
      if (!host.live || !host.info) continue;
      const auto open = open_ports_.find(name);
      if (!ServesPorts(host) || open == open_ports_.end() || open->second.contains(port)) {
        may_be_open = true;
      } else if (port.address == model::ClusterPort::kAnyAddress ||
                 port.address == host.info->address) {
        return absl::StrCat(name, " has not opened port ", port.id.ToString());
      }
    }
    if (!may_be_open)
      return absl::StrCat("no host has opened port ", port.id.ToString(), " at ", port.address);
  }
  return std::nullopt;
}

bool ReachabilityWait::MayFailToOpen(const model::ClusterView& view, const Ports& ports) const {
  for (const auto& [name, host] : view.hosts()) {
    if (!host.live || !host.info || open_ports_.contains(name)) continue;
    for (const model::HeldPort& held : host.info->held_ports) {
      const model::PortId id{held.port, held.protocol};
      if (absl::c_any_of(ports, [&id](const auto& port) { return port.id == id; })) return true;
    }
  }
  return false;
}

}  // namespace keelson::control
