#include "cluster/ingress/redirects.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace keelson::ingress {
namespace {

using RouteSpecs = std::vector<const model::RouteSpec*>;

std::string PrefixOf(const model::RouteSpec& route) {
  return std::string(absl::StripSuffix(route.path, "*"));
}

// As the proxy chooses.
const model::RouteSpec* RouteFor(const RouteSpecs& routes, std::string host,
                                 const std::string& path) {
  if (std::ranges::count(routes, host, &model::RouteSpec::host) == 0)
    host = model::WildcardOver(host);
  const model::RouteSpec* best = nullptr;
  size_t longest = 0;
  for (const model::RouteSpec* const route : routes) {
    const std::string start = route->path.ends_with('*') ? PrefixOf(*route) : route->path + "/";
    if (route->host != host || !(path + "/").starts_with(start) || start.size() <= longest)
      continue;
    best = route;
    longest = start.size();
  }
  return best;
}

bool NeverEnds(const RouteSpecs& routes, const model::RouteSpec& first) {
  constexpr int kMaxRedirects = 20;  // Browsers give up then.
  const model::RouteSpec* route = &first;
  std::string path = PrefixOf(first);
  for (int count = 0; count < kMaxRedirects; ++count) {
    const auto target = route != nullptr ? RedirectTargetOf(*route) : std::nullopt;
    if (!target) return false;
    if (route->strip_path) path.erase(0, PrefixOf(*route).size());
    path = absl::StrCat(target->path, path.starts_with('/') ? "" : "/", path);
    route = RouteFor(routes, target->host, path);
  }
  return true;
}

}  // namespace

absl::Status CheckRedirects(const model::ClusterView& view,
                            const model::ApplicationSpec& application) {
  RouteSpecs own;
  for (const auto& [name, spec] : application.services) {
    for (const model::RouteSpec& route : spec->routes) own.push_back(&route);
  }
  RouteSpecs all = own;
  for (const auto& [name, route] : view.records().Of<model::Route>()) {
    if (route.app != application.name) all.push_back(&route.spec);
  }
  for (const model::RouteSpec* const route : own) {
    if (!route->redirect || !NeverEnds(all, *route)) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("the redirect from ", route->name(), " to ", *route->redirect,
                     " leads in a circle; give its target a route with a port"));
  }
  return absl::OkStatus();
}

}  // namespace keelson::ingress
