#include "cluster/control/routes/routes.h"

#include "base/await.h"
#include "cluster/control/waits/cluster_poller.h"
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
    if (!spec->canary || (!spec->routes.empty() && !schedule::ServiceOf(name, spec).stop_first))
      continue;
    status.Update(
        absl::FailedPreconditionError(name + " has x-canary, so it needs a route, and its old and "
                                             "new containers must be able to run side by side"));
  }
  return status.ok() ? status : Refused(status);
}

Future<std::vector<model::RouteState>> WaitForRoutes(
    const Context& context, AppId app, std::function<void(const std::string&)> on_waiting) {
  using Kind = model::RouteProblem::Kind;
  constexpr model::Millis kTimeout = 120'000;
  constexpr model::Millis kSettling = 5000;  // The hosts may still be closing a former port 80.
  ClusterPoller poller(context, app);
  size_t fewest = SIZE_MAX;
  std::string reported;
  for (model::Millis progressed = context.now(), begun = progressed;;) {
    KEELSON_AWAIT_VALUE(view, poller.Next());
    std::vector<model::RouteState> states = RouteStatesOf(view, app, context.now());
    const bool settled = context.now() - begun >= kSettling;
    std::vector<std::string> pending;
    for (const model::RouteState& state : states) {
      if (!state.problem || state.problem->kind == Kind::kWarning) continue;
      if (state.problem->kind == Kind::kPending || !settled)
        pending.push_back(state.url() + ": " + state.problem->message);
    }
    if (pending.size() < std::exchange(fewest, std::min(fewest, pending.size())))
      progressed = context.now();
    if (pending.empty() || context.now() - progressed > kTimeout) co_return std::move(states);
    if (settled && std::exchange(reported, pending[0]) != pending[0]) on_waiting(reported);
  }
}

}  // namespace keelson::control
