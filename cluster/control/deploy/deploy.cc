#include "cluster/control/deploy/deploy.h"

#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "base/try.h"
#include "cluster/control/access/sharing.h"
#include "cluster/control/apps/service_changes.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/data/compose_data.h"
#include "cluster/control/data/data_delivery.h"
#include "cluster/control/deploy/pending_fixes.h"
#include "cluster/control/deploy/recreation.h"
#include "cluster/control/deploy/shipped_files.h"
#include "cluster/control/routes/registry.h"
#include "cluster/control/routes/routes.h"
#include "cluster/control/volumes/backups.h"
#include "cluster/control/volumes/copies.h"
#include "cluster/control/volumes/trash.h"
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

absl::Status CheckDeployRequest(const model::ClusterView& view, const DeployRequest& request) {
  const model::ApplicationSpec& application = request.package.application;
  KEELSON_TRY(CheckDiscoveryKeys(view, application));
  KEELSON_TRY(CheckAdmissible(view, application, request.scale));
  KEELSON_TRY(CheckNewVolumes(view, request));
  KEELSON_TRY(CheckSecondWriters(view, application));
  return CheckBackups(view, application);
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
void SetRunState(const DeployRequest& request, const ServiceNames& selected,
                 const ServiceNames& recreated, const model::Release* current,
                 model::DesiredState* desired) {
  const model::ApplicationSpec& application = request.package.application;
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

}  // namespace

Future<Rollout> Deploy(const Context& context, DeployRequest request) {
  compose::Package& package = request.package;
  const AppId app = package.application.name;
  KEELSON_AWAIT_VALUE(stored, ReadApplication(context, app));
  KEELSON_AWAIT_OK(SealSecrets(context, &package));
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  // A host may join later with containers of Docker Compose, or be down during the first take-over.
  const bool takes_over = request.compose_containers == ComposePolicy::kTakeOver;
  std::vector<ComposeData> of_compose;
  if (takes_over) {
    KEELSON_AWAIT_VALUE(found, FindComposeData(context, view, app));
    of_compose = std::move(found);
  } else if (stored.releases.empty()) {
    KEELSON_AWAIT_OK(CheckComposeContainers(context, view, app, ComposePolicy::kRefuse));
  }
  const DataOptions options{!request.services.empty(), request.new_volumes,
                            AllMountsOf(of_compose)};
  KEELSON_AWAIT_VALUE(data, ResolveProjectData(context, view, options, &package));
  const ServiceNames selected =
      SelectedServices(package.application, request.services, request.scope);
  ServiceNames recreated = ServicesToRecreate(package.application, request.services,
                                              request.force_recreate, request.scope);
  const model::Release* const restored = RestoredRelease(view, app);
  const model::Release* const current = restored != nullptr ? restored : stored.DesiredRelease();
  package.application =
      SelectServices(package.application, request.services, current, request.scope);
  if (auto routes = ResolveRoutes(view, &package.application); !routes.ok()) co_return routes;
  if (absl::Status valid = CheckDeployRequest(view, request); !valid.ok()) co_return valid;
  KEELSON_AWAIT_OK(ResolveCopies(context, view, &package));
  if (absl::Status possible = CheckCopies(view, package); !possible.ok()) co_return possible;
  KEELSON_AWAIT_OK(
      ObtainShares(context, &view, app, ResourcesOf(app, package.application), ShareMode::kStore));
  // If no container can be stopped for it, hosts copy a built image while other services start.
  const bool copies_later = !takes_over && view.TasksOf(app).empty();
  const PinRequest pin{.options = request.images,
                       .delivery = copies_later ? Delivery::kFromRegistries : Delivery::kAll};
  KEELSON_AWAIT_OK(PinImages(context, view, pin, &package));
  const auto pending = ApplyFixes(view, recreated, &package.application);
  if (!pending.ok()) co_return pending.status();
  KEELSON_AWAIT_OK(ReportTrashedData(context, view, package.application));
  ReportIgnoredKeys(context, view, package.application);
  KEELSON_AWAIT_OK(SendProjectData(context, view, std::move(data), request.new_volumes, &package));
  AddRestartedDependents(package.application, current, &recreated);
  KEELSON_AWAIT_OK(UploadFiles(context, std::move(package.files)));
  std::map<model::Replica, model::MoveRequest> moves;
  if (takes_over) {
    KEELSON_AWAIT_OK(AdoptComposeData(context, view, package.application, std::move(of_compose)));
    KEELSON_AWAIT_VALUE(taken_over,
                        CheckComposeContainers(context, view, app, request.compose_containers));
    if (stored.releases.empty())
      moves = MovesToDataOfCompose(package.application, taken_over, view.revision());
  }
  const auto reset = [&](model::DesiredState& desired, const StoredApplication& before) {
    SetRunState(request, selected, recreated, before.DesiredRelease(), &desired);
    for (const std::string& service : recreated) ++desired.renewed[service];
    desired.new_volumes = request.new_volumes;
    desired.new_volumes_at = request.new_volumes.empty() ? 0 : context.now();
    desired.copies = package.copies;
    desired.mirror_bytes = package.mirror_bytes;
    desired.moves.insert(moves.begin(), moves.end());
  };
  KEELSON_AWAIT_RESULT(rollout, StoreRelease(context, app, package.application, reset));
  if (rollout.ok() && !request.services.empty()) rollout->services = selected;
  if (rollout.ok() && copies_later) {
    KEELSON_AWAIT_OK(DeliverRemainingImages(context, view, package.application));
  }
  co_return rollout;
}

}  // namespace keelson::control
