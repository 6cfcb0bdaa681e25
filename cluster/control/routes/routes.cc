#include "cluster/control/routes/routes.h"

#include "absl/algorithm/container.h"
#include "cluster/ingress/labels.h"
#include "cluster/ingress/routes.h"
#include "cluster/schedule/service.h"

namespace keelson::control {

absl::Status ResolveRoutes(const model::ClusterView& view, model::ApplicationSpec* application) {
  const model::PortClaim* const claim = ClaimOfWebPorts(view);
  const bool has_proxy = ingress::BringsOwnProxy(*application) ||
                         (claim != nullptr && claim->app != application->name);
  absl::Status status;
  if (IngressSettingOf(view).labels && !has_proxy) status = ingress::AddRoutesOfLabels(application);
  status.Update(ingress::CheckRoutes(view, *application));
  for (const auto& [name, spec] : application->services) {
    const bool has_port = !absl::c_all_of(
        spec->routes, [](const model::RouteSpec& route) { return route.redirect.has_value(); });
    if (!spec->canary || (has_port && !schedule::ServiceOf(name, spec).stop_first)) continue;
    status.Update(absl::FailedPreconditionError(
        name +
        " has x-canary, so it needs a route with a port, and its old and "
        "new containers must be able to run side by side"));
  }
  return status.ok() ? status : Refused(status);
}

}  // namespace keelson::control
