#include "cluster/control/deploy.h"

#include <utility>

#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/service_selection.h"
#include "cluster/control/shipped_files.h"

namespace keelson::control {

Future<Rollout> Deploy(const Context& context, DeployRequest request) {
  compose::Package& package = request.package;
  const AppId app = package.application.name;
  KEELSON_AWAIT_VALUE(stored, ReadApplication(context, app));
  KEELSON_AWAIT_OK(SealSecrets(context, &package));
  package.application =
      SelectServices(package.application, request.services, stored.DesiredRelease());
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  KEELSON_AWAIT_OK(PinImages(context, view, {.options = request.images}, &package));
  KEELSON_AWAIT_OK(UploadFiles(context, std::move(package.files)));
  // An application that has releases was taken over before.
  if (stored.releases.empty()) {
    KEELSON_AWAIT_OK(CheckComposeContainers(context, view, app, request.compose_containers));
  }
  const auto reset = [&request](model::DesiredState& desired, const StoredApplication&) {
    desired.stopped = false;
    desired.stopped_services.clear();
    desired.paused = false;
    desired.scale = request.scale;
    desired.new_volumes = request.new_volumes;
  };
  KEELSON_AWAIT_RESULT(rollout, StoreRelease(context, app, std::move(package.application), reset));
  co_return rollout;
}

}  // namespace keelson::control
