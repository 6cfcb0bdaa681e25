#include "cluster/model/task_health.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/host_health.h"

namespace keelson::model {
namespace {

const FailedPort* FailureToOpen(const HostView& host, const ClusterPort& port) {
  if (!host.live || !host.info) return nullptr;
  for (const FailedPort& failed : host.info->conditions.failed_ports) {
    const bool any = failed.address.empty() || failed.address == "::";
    const std::string address = any ? ClusterPort::kAnyAddress : failed.address;
    if (port == ClusterPort{{failed.port, failed.protocol}, address}) return &failed;
  }
  return nullptr;
}

std::optional<TaskProblem> ProblemOfPort(const ClusterView& view, const ClusterPort& port) {
  std::optional<TaskProblem> first;
  bool is_open_somewhere = false;
  for (const auto& [name, host] : view.hosts()) {
    if (host.drained()) continue;
    const FailedPort* const failed = FailureToOpen(host, port);
    is_open_somewhere |= host.live && failed == nullptr;
    if (failed == nullptr) continue;
    TaskProblem problem{
        absl::StrCat(name, " cannot open port ", port.id.ToString(), ": ", failed->error),
        failed->since, true};
    if (IsExpectedOn(*host.info, *failed)) return problem;
    if (!first) first = std::move(problem);
  }
  return is_open_somewhere ? std::nullopt : first;
}

// If one of the two hosts is isolated, only the tasks on that host have a problem.
std::optional<TaskProblem> ProblemOfLinks(const ClusterView& view, const Allocation& allocation) {
  if (!view.has_failed_probes() || allocation.spec->networks.empty()) return std::nullopt;
  std::set<std::string> clients;
  for (const auto* const entry : view.TasksOf(allocation.app())) {
    if (entry->second.allocation) clients.insert(entry->first.host);
  }
  // Every host passes the connections of a published port on.
  const bool is_published = absl::c_any_of(
      allocation.spec->ports, [](const PortSpec& port) { return ClusterPortOf(port).has_value(); });
  for (const auto& [name, host] : view.hosts()) {
    if (host.isolation || (!is_published && !clients.contains(name))) continue;
    const Condition* const probe = FailedProbeBetween(view, name, allocation.host);
    if (probe == nullptr) continue;
    return TaskProblem{absl::StrCat("the containers' network between ", allocation.host, " and ",
                                    name, " is broken: ", probe->message),
                       probe->since, true};
  }
  return std::nullopt;
}

}  // namespace

std::optional<TaskProblem> ProblemOf(const ClusterView& view, const Allocation& allocation) {
  using Kind = HostProblem::Kind;
  const auto task = view.tasks().find(allocation.task());
  const bool is_complete = task != view.tasks().end() && task->second.status &&
                           task->second.status->phase == Phase::kComplete;
  if (allocation.stopped || is_complete || !view.IsLive(allocation.host)) return std::nullopt;
  // A container may serve although the engine is down, the disk is full or DNS is blocked.
  std::optional<TaskProblem> minor;
  for (const HostProblem& own : OwnProblemsOf(view.hosts().at(allocation.host))) {
    TaskProblem problem{absl::StrCat(allocation.host, " ", own.message), own.since};
    if (own.kind == Kind::kNetwork || own.kind == Kind::kIsolated) {
      if (allocation.spec->networks.empty()) continue;
      if (minor) problem = *minor;  // An engine that is down is the more likely cause.
      problem.unreachable = true;
      return problem;
    }
    const bool lacks_dns = own.kind == Kind::kDns && !allocation.spec->networks.empty();
    if (!minor && (own.BlocksNewContainers() || lacks_dns)) minor = std::move(problem);
  }
  if (auto problem = ProblemOfLinks(view, allocation)) return problem;
  for (const PortSpec& port : allocation.spec->ports) {
    const std::optional<ClusterPort> published = ClusterPortOf(port);
    if (!published) continue;
    if (auto problem = ProblemOfPort(view, *published)) return problem;
  }
  if (minor || task == view.tasks().end() || !task->second.status) return minor;
  const TaskStatus& status = *task->second.status;
  if (!status.warning || status.warning == status.message) return std::nullopt;
  return TaskProblem{*status.warning};
}

bool IsServing(const ClusterView& view, const TaskId& id, const Task& task) {
  if (!task.status || !task.status->ready() || !view.IsLive(id.host)) return false;
  const auto problem = task.allocation ? ProblemOf(view, *task.allocation) : std::nullopt;
  return !problem || !problem->unreachable;
}

std::optional<std::string> UnfencedSharedVolumeOf(const Allocation& allocation) {
  if (allocation.spec->exclusive) return std::nullopt;
  for (const MountSpec& mount : allocation.spec->mounts) {
    const auto volume = allocation.volumes.find(mount.source);
    if (!mount.read_only && volume != allocation.volumes.end() && IsSharedStorage(volume->second))
      return mount.source;
  }
  return std::nullopt;
}

}  // namespace keelson::model
