#include "cluster/control/deploy/deploy.h"

#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "base/try.h"
#include "cluster/control/access/sharing.h"
#include "cluster/control/apps/service_changes.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/data/data_delivery.h"
#include "cluster/control/data/left_volumes.h"
#include "cluster/control/deploy/compose_rules.h"
#include "cluster/control/deploy/forecast.h"
#include "cluster/control/deploy/later_fixes.h"
#include "cluster/control/deploy/pending_fixes.h"
#include "cluster/control/deploy/placement_advice.h"
#include "cluster/control/deploy/service_selection.h"
#include "cluster/control/deploy/shipped_files.h"
#include "cluster/control/deploy_view.h"
#include "cluster/control/images/mounted_images.h"
#include "cluster/control/routes/proxies.h"
#include "cluster/control/routes/registry.h"
#include "cluster/control/routes/routes.h"
#include "cluster/control/volumes/backups.h"
#include "cluster/control/volumes/mirror_settings.h"
#include "cluster/control/volumes/trash.h"
#include "cluster/ingress/routes.h"
#include "cluster/model/inventory.h"
#include "cluster/schedule/service.h"

namespace keelson::control {
namespace {

absl::Status CheckNewVolumes(const model::ClusterView& view, const DeployRequest& request) {
  const model::ApplicationSpec& application = request.package.application;
  std::set<std::string> known;
  for (const auto& [name, spec] : application.services) {
    for (const auto& mount : model::DataOf({{application.name, name}, 1}, *spec, {}))
      known.insert(mount.name);
  }
  for (const model::VolumeCopy& copy : model::VolumesIn(view)) {
    if (copy.record && copy.record->owner.app() == application.name) known.insert(copy.name);
  }
  for (const std::string& name : request.new_volumes) {
    const auto record = view.resources().volumes().find(name);
    if (record != view.resources().volumes().end() && !record->second.removed &&
        record->second.owner.app() != application.name) {
      return Refused(absl::FailedPreconditionError(
          absl::StrCat("--new-volume: ", name, " belongs to ", record->second.owner.app().str(),
                       "; to start empty, give the volume another name")));
    }
    if (known.contains(name)) continue;
    return Refused(absl::NotFoundError(
        absl::StrCat("--new-volume: ", application.name.str(), " has no volume ", name, "; it has ",
                     known.empty() ? "none" : absl::StrJoin(known, ", "))));
  }
  return absl::OkStatus();
}

Future<ResolvedDeployment> ReadDeployedState(const Context& context, DeployRequest request,
                                             ResolveFor purpose) {
  const AppId app = request.package.application.name;
  const bool plans = purpose == ResolveFor::kPlan;
  // A plan also works without a quorum, but a deployment must not build on a stale release.
  StoredApplication stored;
  if (!plans) {
    KEELSON_AWAIT_VALUE(latest, ReadApplication(context, app));
    stored = std::move(latest);
  }
  ResolvedDeployment state{.request = std::move(request)};
  const auto recent = std::exchange(state.request.recent_view, nullptr);
  if (!plans && recent &&
      recent->RevisionOf(model::DesiredStateKey(app)) == stored.desired_revision) {
    state.view = *recent;
  } else {
    ClusterReader reader(context, app);
    KEELSON_AWAIT_VALUE(
        snapshot, plans ? reader.ReadIntact() : ReadForDeployment(context, state.request.package));
    state.view = std::move(snapshot);
  }
  const model::ClusterView& view = state.view;
  const model::Release* current = plans ? CurrentRelease(view, app) : RestoredRelease(view, app);
  if (current == nullptr) current = stored.DesiredRelease();
  if (current != nullptr) state.current = std::make_shared<model::Release>(*current);
  state.is_first = plans ? !view.apps().contains(app) : stored.releases.empty();

  // A host may join later with containers of Docker Compose, or be down during the first take-over.
  const bool takes_over = state.request.compose_containers == ComposePolicy::kTakeOver;
  if (takes_over || (plans && state.is_first && !state.request.package.mounts.empty())) {
    KEELSON_AWAIT_RESULT(found, FindComposeData(context, view, app));
    if (!found.ok() && takes_over) co_return found.status();
    if (found.ok()) state.of_compose = *std::move(found);
  } else if (state.is_first && !plans) {
    KEELSON_AWAIT_OK(CheckComposeContainers(context, view, app, ComposePolicy::kRefuse));
  }
  co_return std::move(state);
}

absl::Status SelectAndCheck(const Context& context, ResolvedDeployment* resolved) {
  const DeployRequest& request = resolved->request;
  model::ApplicationSpec& spec = resolved->request.package.application;
  resolved->selected = SelectedServices(spec, request.services, request.scope);
  resolved->recreated =
      ServicesToRecreate(spec, request.services, request.force_recreate, request.scope);
  KEELSON_TRY(ApplySwarmMeaning(context, request.swarm, resolved->current.get(), resolved->selected,
                                &spec));
  spec = SelectServices(spec, request.services, resolved->current.get(), request.scope);
  KEELSON_TRY(CheckComposeRules(spec, resolved->selected, resolved->current.get()));
  KEELSON_TRY(ResolveRoutes(resolved->view, &spec));
  KEELSON_TRY(CheckNewVolumes(resolved->view, request));
  KEELSON_TRY(CheckLeftVolumes(context, *resolved));
  // A port on a loopback address needs a permission, which an unchanged service must not need.
  model::ApplicationSpec held = spec;
  HoldBackHostBindings(resolved->current.get(), resolved->recreated, &held);
  return CheckRelease(resolved->view, held, request.scale);
}

// Compose has left its data in the host paths of the host on which it ran.
std::map<model::Replica, model::MoveRequest> MovesToDataOfCompose(
    const model::ApplicationSpec& application, const std::vector<ComposeContainers>& taken_over,
    int64_t revision) {
  std::map<model::Replica, model::MoveRequest> moves;
  if (taken_over.size() != 1) return moves;
  for (const auto& [name, spec] : application.services) {
    if (schedule::ServiceOf(name, spec).host_paths.empty()) continue;
    for (int64_t slot = 1; slot <= ReplicasOf(*spec); ++slot)
      moves[{name, slot}] = {taken_over[0].host, revision};
  }
  return moves;
}

// Starts and scales the selected services. The others stay as they are.
void SetRunState(const DeployRequest& request, const model::ApplicationSpec& application,
                 const ServiceNames& selected, const ServiceNames& recreated,
                 const model::Release* current, model::DesiredState* desired) {
  ServiceNames affected = selected;
  if (!request.start && current != nullptr) {
    std::erase_if(affected, [&](const std::string& name) {
      const auto before = current->application.services.find(name);
      return before != current->application.services.end() && !recreated.contains(name) &&
             before->second == application.services.at(name);
    });
  }
  SetStopped(application, affected, !request.start, desired);
  desired->stop_timeout.reset();
  desired->paused = false;
  desired->no_rollback_of = request.roll_back ? std::nullopt : std::optional(desired->release);
  const bool is_for_job = request.scope.reach == DeployScope::Reach::kOnlyDependencies;
  std::erase_if(desired->scale, [&](const auto& entry) {
    return !application.services.contains(entry.first) ||
           (selected.contains(entry.first) && !is_for_job);
  });
  for (const auto& [service, replicas] : request.scale) desired->scale[service] = replicas;
}

// The result of the second phase.
struct DeliveredRelease {
  model::ApplicationSpec application = {};  // as it is stored
  ServiceNames recreated = {};
  std::map<model::Replica, model::MoveRequest> moves = {};
};

Future<DeliveredRelease> DeliverRelease(const Context& context, const ResolvedDeployment& resolved,
                                        Delivery images) {
  const model::ClusterView& view = resolved.view;
  const DeployRequest& request = resolved.request;
  compose::Package package = request.package;
  model::ApplicationSpec& spec = package.application;
  const PinRequest pin{.options = request.images, .delivery = images};
  KEELSON_AWAIT_OK(PinImages(context, view, pin, &package));
  KEELSON_AWAIT_OK(PinMountedImages(context, view, pin, &package));
  const auto pending = ApplyFixes(view, resolved.recreated, &package);
  if (!pending.ok()) co_return pending.status();
  ReportHeldEdits(context, resolved.selected, *pending);
  KEELSON_AWAIT_OK(ReportTrashedData(context, view, spec));
  ReportIgnoredKeys(context, view, spec);
  if (MayNeedPlacementAdvice(view, spec)) {
    const model::ClusterView after =
        ForecastDeployment(view, spec.name, spec, context.now(), resolved.recreated);
    ReportPlacementAdvice(context, after, spec);
    ReportServicesApart(context, after, spec);
  }

  KEELSON_AWAIT_OK(SendProjectData(context, view, resolved.data, request.new_volumes, &package));
  KEELSON_AWAIT_OK(UploadFiles(context, std::move(package.files)));
  DeliveredRelease delivered{.application = spec, .recreated = resolved.recreated};
  AddRestartedDependents(spec, resolved.current.get(), &delivered.recreated);

  // A take-over stops containers, so it follows all other steps that can fail.
  if (request.compose_containers == ComposePolicy::kTakeOver) {
    KEELSON_AWAIT_OK(AdoptComposeData(context, view, spec, resolved.of_compose));
    KEELSON_AWAIT_VALUE(taken,
                        CheckComposeContainers(context, view, spec.name, ComposePolicy::kTakeOver));
    if (resolved.is_first) delivered.moves = MovesToDataOfCompose(spec, taken, view.revision());
  }
  co_return std::move(delivered);
}

Future<Rollout> CommitRelease(const Context& context, const ResolvedDeployment& resolved,
                              const DeliveredRelease& delivered) {
  const DeployRequest& request = resolved.request;
  const model::ApplicationSpec& spec = delivered.application;
  const auto edit = [&](model::DesiredState& desired, const StoredApplication& before) {
    SetRunState(request, spec, resolved.selected, delivered.recreated, before.DesiredRelease(),
                &desired);
    RecoverRenewals(resolved.view, spec, &desired);
    for (const std::string& service : delivered.recreated) ++desired.renewed[service];
    for (const std::string& service : resolved.selected) {
      if (!request.create || !desired.IsStopped(service)) continue;
      desired.created[service] = desired.renewed.contains(service) ? desired.renewed[service] : 0;
    }
    desired.new_volumes = VolumesThatMayStartEmpty(resolved);
    desired.new_volumes_at = desired.new_volumes.empty() ? 0 : context.now();
    desired.copies = request.package.copies;
    desired.mirror_bytes = request.package.mirror_bytes;
    desired.moves.insert(delivered.moves.begin(), delivered.moves.end());
  };
  KEELSON_AWAIT_VALUE(rollout, StoreRelease(context, spec.name, spec, edit, request.commit));
  if (!request.services.empty()) rollout.services = resolved.selected;
  co_return std::move(rollout);
}

}  // namespace

absl::Status CheckRelease(const model::ClusterView& view, const model::ApplicationSpec& application,
                          const Replicas& scale) {
  if (auto routes = ingress::CheckRoutes(view, application); !routes.ok()) return Refused(routes);
  KEELSON_TRY(CheckDiscoveryKeys(view, application));
  KEELSON_TRY(CheckSwarmSupport(view, application));
  KEELSON_TRY(CheckAdmissible(view, application, scale));
  return CheckSecondWriters(view, application);
}

Future<ResolvedDeployment> ResolveDeployment(const Context& context, DeployRequest request,
                                             ResolveFor purpose) {
  const bool plans = purpose == ResolveFor::kPlan;
  KEELSON_AWAIT_VALUE(resolved, ReadDeployedState(context, std::move(request), purpose));
  model::ClusterView& view = resolved.view;
  compose::Package& package = resolved.request.package;
  const model::ApplicationSpec& spec = package.application;
  KEELSON_AWAIT_RESULT(sealed, SealSecrets(context, &package));
  if (!sealed.ok() && !plans) co_return sealed.status();
  const DataOptions options{!resolved.request.services.empty(), resolved.request.new_volumes,
                            AllMountsOf(resolved.of_compose)};
  KEELSON_AWAIT_VALUE(data, ResolveProjectData(context, view, options, &package));
  resolved.data = std::move(data);

  if (absl::Status valid = SelectAndCheck(context, &resolved); !valid.ok()) co_return valid;
  KEELSON_AWAIT_OK(CheckRouteFeatures(context, view, spec));
  KEELSON_AWAIT_OK(ResolveCopies(context, view, &package));
  resolved.obstacles = {sealed.status(), CheckBackups(view, spec), CheckCopies(view, package)};
  std::erase(resolved.obstacles, absl::OkStatus());
  if (!resolved.obstacles.empty() && !plans) co_return resolved.obstacles.front();
  KEELSON_AWAIT_OK(ObtainShares(context, &view, spec.name, ResourcesOf(spec.name, spec),
                                plans ? ShareMode::kOnlyInView : ShareMode::kStore));
  co_return std::move(resolved);
}

Future<Rollout> Deploy(const Context& context, DeployRequest request) {
  KEELSON_AWAIT_VALUE(resolved,
                      ResolveDeployment(context, std::move(request), ResolveFor::kDeployment));
  // If no container can be stopped for it, hosts copy a built image while other services start.
  const bool copies_later =
      resolved.request.compose_containers != ComposePolicy::kTakeOver &&
      resolved.view.TasksOf(resolved.request.package.application.name).empty();
  const Delivery images = copies_later ? Delivery::kFromRegistries : Delivery::kAll;
  KEELSON_AWAIT_VALUE(delivered, DeliverRelease(context, resolved, images));
  KEELSON_AWAIT_VALUE(rollout, CommitRelease(context, resolved, delivered));
  if (copies_later)
    KEELSON_AWAIT_OK(DeliverRemainingImages(context, resolved.view, delivered.application));
  co_return std::move(rollout);
}

}  // namespace keelson::control
