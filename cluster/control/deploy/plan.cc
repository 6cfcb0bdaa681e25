#include "cluster/control/deploy/plan.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/data/data_preview.h"
#include "cluster/control/deploy/forecast.h"
#include "cluster/control/deploy/placement_advice.h"
#include "cluster/control/deploy/service_selection.h"
#include "cluster/control/images/mounted_images.h"
#include "cluster/model/mirror.h"
#include "cluster/model/move.h"

namespace keelson::control {
namespace {

std::vector<const model::Allocation*> AllocationsOf(const model::ClusterView& view,
                                                    const AppId& app) {
  std::vector<const model::Allocation*> allocations;
  for (const auto* const entry : view.TasksOf(app)) {
    if (entry->second.allocation) allocations.push_back(&*entry->second.allocation);
  }
  return allocations;
}

std::vector<PlanStep> StepsBetween(const model::ClusterView& before,
                                   const model::ClusterView& after, const AppId& app) {
  using Step = PlanStep::Action;
  const std::vector<const model::Allocation*> current = AllocationsOf(before, app);
  std::set<SlotId> slots_before;
  for (const auto* const allocation : current) slots_before.insert(allocation->slot);
  std::set<SlotId> slots_after;
  std::vector<PlanStep> steps;
  for (const auto* const allocation : AllocationsOf(after, app)) {
    const SlotId& slot = allocation->slot;
    slots_after.insert(slot);
    const auto same = before.tasks().find(allocation->task());
    Step action = slots_before.contains(slot) ? Step::kReplace : Step::kCreate;
    if (same != before.tasks().end() && same->second.allocation) action = Step::kKeep;
    steps.push_back({action, *allocation});
  }
  for (const auto* const allocation : current) {
    if (!slots_after.contains(allocation->slot)) {
      steps.push_back({Step::kRemove, *allocation});
    }
  }
  return steps;
}

std::set<std::string> ApartFromAnchor(const schedule::Affinity& affinity,
                                      const std::vector<const model::Allocation*>& allocations) {
  std::set<std::string> apart;
  const auto anchor = absl::c_find_if(allocations, [&affinity](const model::Allocation* one) {
    return !affinity.anchors.empty() && one->service() == affinity.anchors.front();
  });
  if (anchor == allocations.end()) return apart;
  for (const auto* const one : allocations) {
    if (one->host == (*anchor)->host || one->slot.is_global() || one->is_job()) continue;
    if (one->spec->single_host && affinity.Binds(one->service())) apart.insert(one->service());
  }
  return apart;
}

// The agent reports this fix, because it is a property of the container and not of its spec.
void AddPendingResolvers(const model::ClusterView& view, Plan* plan) {
  std::set<std::string> services;
  for (const auto& [action, allocation] : plan->steps) {
    if (action != PlanStep::Action::kKeep) continue;
    const std::optional<model::TaskStatus>& status = view.tasks().at(allocation.task()).status;
    if (!status || !status->outdated_resolver || !services.insert(allocation.service()).second)
      continue;
    plan->pending.push_back(
        {allocation.service(),
         "/etc/resolv.conf becomes writable and gets the host's search domains"});
  }
}

void AddSurvival(const model::ClusterView& after, const compose::Package& package,
                 model::Millis now, Plan* plan) {
  plan->survival =
      mirror::ForecastSurvival(after, package.application.name,
                               package.mirror_bytes.value_or(model::kDefaultMirrorBytes), now);
  for (const mirror::PlannedMirror& mirror : plan->survival->mirrors) {
    std::erase_if(plan->volumes, [&mirror](const PlannedVolume& volume) {
      return mirror.copy && mirror.volumes.contains(volume.mount.name);
    });
  }
}

// A completed container stays on its host when its data moves.
std::string HostOfData(const model::ClusterView& view, const model::Allocation& allocation,
                       const std::string& name) {
  const auto task = view.tasks().find({allocation.host, allocation.id});
  const bool has_completed = task != view.tasks().end() && task->second.status &&
                             task->second.status->phase == model::Phase::kComplete;
  const auto volume = has_completed ? model::NewestVolume(view, name) : std::nullopt;
  return volume && !volume->removed ? volume->host : allocation.host;
}

Plan MakePlan(const Context& context, const model::ClusterView& view,
              const compose::Package& package, std::set<std::string> recreated) {
  const model::Millis now = context.now();
  const model::ApplicationSpec& spec = package.application;
  const AppId& app = spec.name;
  AddRestartedDependents(spec, CurrentRelease(view, app), &recreated);
  const model::ClusterView after = ForecastDeployment(view, app, spec, now, recreated);
  ReportPlacementAdvice(context, after, spec);
  Plan plan{.steps = StepsBetween(view, after, app), .ports = model::PortsOf(spec)};
  if (const auto* const status = FindRolloutStatus(after, app)) plan.unplaceable = status->waiting;
  plan.discovery = DiscoveryAdviceFor(spec);
  plan.affinity = schedule::AffinityOf(spec);
  plan.apart = ApartFromAnchor(plan.affinity, AllocationsOf(after, app));
  plan.single_host_network = schedule::SingleHostNetworkOf(spec);
  for (const auto* const allocation : AllocationsOf(after, app)) {
    if (allocation->slot.is_global() || allocation->is_job()) continue;
    for (const model::DataMount& mount : model::AllDataOf(after, *allocation)) {
      if (mount.ephemeral) continue;
      const std::string host = HostOfData(view, *allocation, mount.name);
      plan.volumes.push_back({allocation->service(), host, mount});
      if (!view.hosts().contains(host)) plan.removed_hosts.insert(host);
    }
  }
  if (package.copies == 2) AddSurvival(after, package, now, &plan);
  return plan;
}

}  // namespace

Future<Plan> PlanDeployment(const Context& context, DeployRequest request) {
  const PinRequest pin{.options = request.images, .dry_run = true};
  KEELSON_AWAIT_VALUE(resolved, ResolveDeployment(context, std::move(request), ResolveFor::kPlan));
  const model::ClusterView& view = resolved.view;
  compose::Package& package = resolved.request.package;
  const AppId app = package.application.name;

  // The two checks run in parallel, because each may wait for a host that has just died.
  auto pinning = PinImages(context, view, pin, &package);
  absl::Status compose_containers;
  if (resolved.is_first) {
    KEELSON_AWAIT_RESULT(checked,
                         CheckComposeContainers(context, view, app, ComposePolicy::kRefuse));
    compose_containers = checked.status();
  }
  auto pinned = co_await std::move(pinning);
  KEELSON_AWAIT_RESULT(mounted, PinMountedImages(context, view, pin, &package));
  if (pinned.ok()) pinned = mounted;
  const auto pending = ApplyFixes(view, resolved.recreated, &package);
  if (!pending.ok()) co_return pending.status();
  ReportIgnoredKeys(context, view, package.application);
  KEELSON_AWAIT_OK(PreviewProjectData(context, view, resolved.data, &package));

  Plan plan = MakePlan(context, view, package, resolved.recreated);
  for (const DataPath& path : resolved.data) plan.data_paths.insert(path.mount.path);
  plan.pending = *pending;
  for (const auto& [name, spec] : package.application.services) {
    for (const auto& route : spec->routes)
      plan.routes.push_back({model::RouteRecordOf({app, name}, route)});
  }
  plan.backups = CoverageOf(view, package.application);
  AddPendingResolvers(view, &plan);
  plan.obstacles = resolved.obstacles;
  if (!pinned.ok()) plan.obstacles.push_back(pinned.status());
  plan.compose_containers = compose_containers;
  co_return std::move(plan);
}

}  // namespace keelson::control
