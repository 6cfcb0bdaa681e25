#include "cluster/control/deploy.h"

#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/pending_fixes.h"
#include "cluster/control/recreation.h"
#include "cluster/control/service_selection.h"
#include "cluster/control/shipped_files.h"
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
    if (known.contains(name)) continue;
    return Refused(absl::NotFoundError(
        absl::StrCat("--new-volume: ", application.name.str(), " has no volume ", name, "; it has ",
                     known.empty() ? "none" : absl::StrJoin(known, ", "))));
  }
  return absl::OkStatus();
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

}  // namespace

Future<Rollout> Deploy(const Context& context, DeployRequest request) {
  compose::Package& package = request.package;
  const AppId app = package.application.name;
  KEELSON_AWAIT_VALUE(stored, ReadApplication(context, app));
  KEELSON_AWAIT_OK(SealSecrets(context, &package));
  package.application =
      SelectServices(package.application, request.services, stored.DesiredRelease());
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  if (absl::Status known = CheckNewVolumes(view, request); !known.ok()) co_return known;
  KEELSON_AWAIT_OK(PinImages(context, view, {.options = request.images}, &package));
  std::set<std::string> recreated;
  if (request.force_recreate) recreated = NamedOrAll(package.application, request.services);
  const auto pending = ApplyFixes(view, recreated, &package.application);
  if (!pending.ok()) co_return pending.status();
  AddRestartedDependents(package.application, stored.DesiredRelease(), &recreated);
  KEELSON_AWAIT_OK(UploadFiles(context, std::move(package.files)));
  // An application that has releases was taken over before.
  std::map<model::Replica, model::MoveRequest> moves;
  if (stored.releases.empty()) {
    KEELSON_AWAIT_VALUE(taken_over,
                        CheckComposeContainers(context, view, app, request.compose_containers));
    moves = MovesToDataOfCompose(package.application, taken_over, view.revision());
  }
  const auto reset = [&](model::DesiredState& desired, const StoredApplication&) {
    desired.stopped = false;
    desired.stopped_services.clear();
    desired.paused = false;
    desired.scale = request.scale;
    for (const std::string& service : recreated) ++desired.renewed[service];
    desired.new_volumes = request.new_volumes;
    desired.new_volumes_at = request.new_volumes.empty() ? 0 : context.now();
    desired.moves.insert(moves.begin(), moves.end());
  };
  KEELSON_AWAIT_RESULT(rollout, StoreRelease(context, app, std::move(package.application), reset));
  co_return rollout;
}

}  // namespace keelson::control
