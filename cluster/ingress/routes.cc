#include "cluster/ingress/routes.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/ingress/redirects.h"
#include "cluster/model/app_limits.h"
#include "cluster/model/ownership.h"

namespace keelson::ingress {
namespace {

using model::Route;
using WantedRoutes = std::map<std::string, WantedRoute>;

// The owner keeps a route for as long as it wants it.
void AddWanted(const model::ClusterView& view, const model::AppId& app,
               const model::Release& release, WantedRoutes* wanted) {
  std::optional<bool> fits;
  const auto may_add = [&](const model::RouteSpec& route) {
    if (!fits.has_value()) fits = !ExceededLimit(view, app, release.application);
    return *fits && IsGranted(view.records(), app, {model::ResourceId::Kind::kDomain, route.host});
  };
  for (const auto& [service, spec] : release.application.services) {
    for (const model::RouteSpec& route : spec->routes) {
      if (model::FaultOf(route)) continue;
      const Route* const stored = view.records().Find<Route>({route.name()});
      const bool is_held = stored != nullptr && stored->app == app;
      if (!is_held && !may_add(route)) continue;
      const WantedRoute own{model::RouteRecordOf({app, service}, route), route.users};
      WantedRoute& chosen = wanted->try_emplace(route.name(), own).first->second;
      if (chosen.record.app != app && is_held) chosen = own;
    }
  }
}

// Such a record stays as it is.
bool IsOwnerUnreadable(const model::ClusterView& view, const Route& route) {
  const auto owner = view.apps().find(route.app);
  return owner != view.apps().end() && !owner->second.unreadable.empty();
}

absl::Status CheckReachable(const std::string& name, const model::ServiceSpec& spec,
                            const model::ApplicationSpec& application) {
  const model::NetworkSpecs networks = NetworksOf(spec, application);
  if (std::ranges::any_of(networks, [](const auto& one) { return !HasSubnet(one.second); }))
    return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      name, " has a route, so it needs a network without a `subnet`, and no `network_mode`"));
}

}  // namespace

std::map<std::string, std::optional<WantedRoute>> DecideRoutes(const model::ClusterView& view) {
  const auto& stored = view.records().Of<Route>();
  if (stored.empty() && ClaimOfWebPorts(view) != nullptr) return {};
  WantedRoutes wanted;
  for (const auto& [id, app] : view.apps()) {
    const model::Release* const active = ActiveReleaseOf(app);
    if (active == nullptr || !app.status) continue;
    AddWanted(view, id, *active, &wanted);
    // The containers of the last good release serve until the rollout has ended.
    const auto good = app.releases.find(app.status->good.value_or(0));
    if (good != app.releases.end() && &good->second != active)
      AddWanted(view, id, good->second, &wanted);
  }
  std::map<std::string, std::optional<WantedRoute>> changes(wanted.begin(), wanted.end());
  for (auto [key, route] : stored) {
    route.for_hosts.reset();
    const std::optional<WantedRoute>& next = changes[key.name];
    if ((next && next->record == route) || IsOwnerUnreadable(view, route)) changes.erase(key.name);
  }
  return changes;
}

bool PublishesWebPort(const model::ApplicationSpec& application) {
  for (const auto& [name, spec] : application.services) {
    for (const model::PortSpec& port : spec->ports) {
      const auto outer = model::PublishedOf(port);
      if (outer && outer->protocol == "tcp" && (outer->number == 80 || outer->number == 443))
        return true;
    }
  }
  return false;
}

absl::Status CheckRoutes(const model::ClusterView& view,
                         const model::ApplicationSpec& application) {
  const auto refusal = [](const auto&... parts) {
    return absl::FailedPreconditionError(absl::StrCat(parts...));
  };
  std::map<std::string, std::string> services;
  for (const auto& [name, spec] : application.services) {
    for (const model::RouteSpec& route : spec->routes) {
      if (!route.redirect) KEELSON_TRY(CheckReachable(name, *spec, application));
      if (const auto [first, is_new] = services.emplace(route.name(), name); !is_new) {
        return refusal("the route ", route.name(), " is given twice, for ", first->second,
                       " and for ", name);
      }
      const Route* const stored = view.records().Find<Route>({route.name()});
      if (stored != nullptr && stored->app != application.name) {
        return refusal("the route ", route.name(), " belongs to the application ",
                       stored->app.str(), "; remove it there first");
      }
    }
  }
  KEELSON_TRY(CheckRedirects(view, application));
  const auto& routes = view.records().Of<Route>();
  if (PublishesWebPort(application) && (!services.empty() || !routes.empty())) {
    return refusal("ports 80 and 443 serve the cluster's routes, such as ",
                   routes.empty() ? services.begin()->first : routes.begin()->first.name,
                   "; use x-ports instead of `ports`, or publish other numbers");
  }
  const model::PortClaim* const claim = ClaimOfWebPorts(view);
  if (services.empty() || claim == nullptr || claim->app == application.name)
    return absl::OkStatus();
  return refusal("routes need ports 80 and 443, and the application ", claim->app.str(),
                 " publishes one of them");
}

}  // namespace keelson::ingress
