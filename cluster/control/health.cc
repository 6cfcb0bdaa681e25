#include "cluster/control/health.h"

#include <map>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "cluster/control/cluster_reader.h"

namespace keelson::control {
namespace {

struct SlotHealth {
  bool serves = false;
  bool is_done = false;  // complete or stopped
  std::optional<model::TaskProblem> problem = {};
};
// A global service has one slot on each host. For other services the host is empty.
using SlotHealths = std::map<std::pair<SlotId, std::string>, SlotHealth>;

void AddSlotsWithoutTask(const model::ClusterView& view, const AppId& app, SlotHealths& slots) {
  const model::RolloutStatus* const status = FindRolloutStatus(view, app);
  if (status == nullptr) return;
  for (const model::Waiting& waiting : status->waiting) {
    const SlotId slot{{app, waiting.service}, waiting.slot};
    if (!slot.is_global() && !view.apps().at(app).jobs.contains(waiting.service))
      slots.try_emplace({slot, ""});
  }
}

// A host lists the ports of other programs in advance, but reports its own failure to open a port
// only after the attempt.
bool MayFailToOpen(const model::ClusterView& view, const model::PortSpec& port) {
  const std::optional<model::ClusterPort> published = model::ClusterPortOf(port);
  return published && absl::c_any_of(view.hosts(), [&published](const auto& entry) {
           const model::HostView& host = entry.second;
           return host.live && host.info &&
                  absl::c_any_of(host.info->held_ports, [&published](const model::HeldPort& held) {
                    return published->id == model::PortId{held.port, held.protocol};
                  });
         });
}

}  // namespace

ApplicationHealth HealthOf(const model::ClusterView& view, const AppId& app) {
  ApplicationHealth health;
  SlotHealths slots;
  for (const auto* const entry : view.TasksOf(app)) {
    const auto& [id, task] = *entry;
    if (!task.allocation) continue;
    const model::Allocation& allocation = *task.allocation;
    const bool is_complete = task.status && task.status->phase == model::Phase::kComplete;
    health.completed += is_complete ? 1 : 0;
    health.stopped += !is_complete && allocation.stopped ? 1 : 0;
    if (allocation.is_job()) continue;
    SlotHealth& slot = slots[{allocation.slot, allocation.slot.is_global() ? id.host : ""}];
    slot.is_done |= is_complete || allocation.stopped;
    slot.serves |= model::IsServing(view, id, task);
    if (!slot.serves && !slot.problem) slot.problem = model::ProblemOf(view, allocation);
  }
  AddSlotsWithoutTask(view, app, slots);
  for (const auto& [key, slot] : slots) {
    if (slot.is_done) continue;
    ++health.expected;
    health.serving += slot.serves ? 1 : 0;
    if (!slot.serves && !health.problem) health.problem = slot.problem;
  }
  return health;
}

ReachabilityWait::State ReachabilityWait::Check(const model::ClusterView& view) {
  // A host retries a port after 3 s, and its agent asks for the result every 2 s.
  constexpr absl::Duration kFaultMayPass = absl::Seconds(8);
  constexpr absl::Duration kHostsHaveReported = absl::Seconds(3);
  const client::EventLoop::Instant now = client::EventLoop(context_.client).Now();
  if (!first_check_) first_check_ = now;
  const absl::Duration waited = now - *first_check_;
  bool is_in_doubt = false;
  for (const auto* const entry : view.TasksOf(app_)) {
    const model::Task& task = entry->second;
    if (!task.allocation || task.allocation->is_job() || !task.status || !task.status->ready())
      continue;
    const std::optional<model::TaskProblem> problem = model::ProblemOf(view, *task.allocation);
    if (problem && problem->unreachable) {
      problem_ = *problem;
      return waited < kFaultMayPass ? State::kUndecided : State::kUnreachable;
    }
    for (const model::PortSpec& port : task.allocation->spec->ports)
      is_in_doubt = is_in_doubt || MayFailToOpen(view, port);
  }
  return is_in_doubt && waited < kHostsHaveReported ? State::kUndecided : State::kReachable;
}

}  // namespace keelson::control
