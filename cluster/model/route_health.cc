#include "cluster/model/route_health.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/model/digest.h"
#include "cluster/model/task_health.h"

namespace keelson::model {
namespace {

using RouteTrouble = RouteProblem::Kind;

std::optional<RouteProblem> ProblemOfRecord(const ClusterView& view, Route wanted) {
  const Route* const stored = view.records().Find<Route>({wanted.spec.name()});
  if (const PortClaim* const claim = ClaimOfWebPorts(view); claim != nullptr && stored == nullptr) {
    return RouteProblem{RouteTrouble::kBroken,
                        "the application " + claim->app.str() + " publishes port 80 or 443"};
  }
  if (stored != nullptr && stored->app != wanted.app) {
    return RouteProblem{RouteTrouble::kBroken,
                        "the route belongs to the application " + stored->app.str()};
  }
  if (stored != nullptr) wanted.for_hosts = stored->for_hosts;
  if (stored != nullptr && *stored == wanted) return std::nullopt;
  return RouteProblem{RouteTrouble::kPending, "the scheduler has not published the route yet"};
}

// A report without a refusal proves nothing about a container that became ready after it.
std::optional<RouteProblem> MissingProbe(const ClusterView& view, const Route& route) {
  for (const auto* const entry : view.TasksOf(route.app)) {
    const std::string& host = entry->first.host;
    const auto* const report = view.records().Find<IngressReport>({.scope = host});
    if (!view.IsLive(host) || report == nullptr || !report->probed) continue;
    const std::optional<std::string> id = ProbeIdOf(route, entry->second);
    if (!id || report->probed->contains(*id)) continue;
    return RouteProblem{RouteTrouble::kPending,
                        absl::StrCat("the agent of ", host, " has not checked port ",
                                     route.spec.port, " of ", route.service, " yet")};
  }
  return std::nullopt;
}

// Only the hosts can tell that a route's port is wrong, or that an outdated route is served.
std::optional<RouteProblem> ProblemOnHosts(const ClusterView& view, const Route& route) {
  const bool is_protected = !route.users_digest.empty() || !route.spec.allow.empty();
  std::optional<RouteProblem> warning;
  for (const auto& [name, host] : view.hosts()) {
    const auto* const report = view.records().Find<IngressReport>({.scope = name});
    if (host.live && report != nullptr && report->refused.contains(route.spec.name())) {
      return RouteProblem{RouteTrouble::kPending,
                          absl::StrCat(route.service, " on ", name, " does not listen on port ",
                                       route.spec.port, ", or only on its loopback address")};
    }
    if (host.live || !is_protected) continue;
    if (report != nullptr &&
        report->revision >= view.RevisionOf(KeyFor<Route>({route.spec.name()})))
      continue;
    warning = {RouteTrouble::kWarning, "the agent of " + name +
                                           " is not live; if its proxy still runs, it may serve "
                                           "the route with former logins and allowed addresses"};
  }
  if (auto missing = MissingProbe(view, route)) return missing;
  return warning;
}

std::optional<RouteProblem> ProblemOfRoute(const ClusterView& view, const Route& route,
                                           Millis now) {
  if (auto problem = ProblemOfRecord(view, route)) return problem;
  const std::string certificate = CertificateNameFor(view, route.spec.host);
  const int64_t revision = std::max(view.RevisionOf(KeyFor<Route>({route.spec.name()})),
                                    view.RevisionOf(KeyFor<Certificate>({certificate})));
  auto proxies = ProblemOfProxies(view, revision);
  auto tls = route.spec.uses_tls()
                 ? ProblemOfCertificate(view.records().Find<Certificate>({certificate}), now)
                 : std::nullopt;
  if (proxies &&
      (!tls || proxies->kind == RouteTrouble::kBroken || tls->kind == RouteTrouble::kWarning))
    return proxies;
  const auto serves = [&](const auto* task) {
    return task->second.slot()->service.name == route.service &&
           IsServing(view, task->first, task->second);
  };
  if (tls && tls->kind != RouteTrouble::kWarning) return tls;
  if (route.spec.redirect || std::ranges::any_of(view.TasksOf(route.app), serves)) {
    auto hosts = ProblemOnHosts(view, route);
    if (!tls || (hosts && hosts->kind != RouteTrouble::kWarning)) return hosts;
  }
  if (tls) return tls;
  // A user may have stopped the service, or scaled it to zero.
  const auto should_serve = [&](const auto* task) {
    const std::optional<Allocation>& allocation = task->second.allocation;
    return allocation && allocation->service() == route.service && !allocation->stopped;
  };
  return RouteProblem{std::ranges::any_of(view.TasksOf(route.app), should_serve)
                          ? RouteTrouble::kBroken
                          : RouteTrouble::kWarning,
                      route.service + " has no ready container, so the response is 503"};
}

// A restored store may lack the routes of containers that keep running. The hosts do not report a
// route's logins, so adopting the route could publish a protected site.
void AddLostRoutes(const ClusterView& view, const AppId& app, std::vector<RouteState>& states) {
  for (const auto* const entry : view.TasksOf(app)) {
    const std::optional<Allocation>& allocation = entry->second.allocation;
    if (!allocation || !allocation->adopted || allocation->stopped ||
        allocation->adopted->kind == Adoption::Kind::kSettled)
      continue;
    for (const RouteSpec& spec : allocation->spec->routes) {
      const auto is_same = [&](const RouteState& one) {
        return one.route.spec.name() == spec.name();
      };
      if (view.records().Find<Route>({spec.name()}) != nullptr ||
          std::ranges::any_of(states, is_same))
        continue;
      states.push_back(
          {RouteRecordOf(allocation->slot.service, spec),
           RouteProblem{RouteTrouble::kBroken,
                        "the restored store lacks this route; run `kvctl up` for " + app.str()}});
    }
  }
}

}  // namespace

std::optional<RouteProblem> ProblemOfProxies(const ClusterView& view, int64_t revision) {
  std::optional<RouteProblem> pending;
  for (const auto& [name, host] : view.hosts()) {
    if (!host.live) continue;
    const auto* const report = view.records().Find<IngressReport>({.scope = name});
    if (report == nullptr || report->revision < revision) {
      pending = {RouteTrouble::kPending, "the agent of " + name + " has not applied the route yet"};
    } else if (report->error) {
      return RouteProblem{RouteTrouble::kBroken,
                          absl::StrCat("the proxy of ", name, " fails: ", *report->error)};
    }
  }
  return pending;
}

IngressSetting IngressSettingOf(const ClusterView& view) {
  const auto* const setting = view.records().Find<IngressSetting>({});
  return setting != nullptr ? *setting : IngressSetting();
}

std::set<std::string> TlsNamesOf(const ClusterView& view) {
  std::set<std::string> names;
  for (const auto& [name, route] : view.records().Of<Route>()) {
    if (route.spec.uses_tls() && IsRouteHost(route.spec.host)) names.insert(route.spec.host);
  }
  return names;
}

std::string CertificateNameFor(const ClusterView& view, const std::string& host) {
  const auto* const own = view.records().Find<Certificate>({host});
  if (own != nullptr && own->source == Certificate::Source::kUser) return host;
  std::string wildcard = WildcardOver(host);
  const auto* const wider = view.records().Find<Certificate>({wildcard});
  if (wider == nullptr || !wider->for_hosts) return host;
  if (wider->source == Certificate::Source::kUser || own == nullptr) return wildcard;
  // The other CA may be a staging server.
  if (own->acme_url != wider->acme_url && own->expires > wider->begins) return host;
  return wider->expires >= own->expires ? wildcard : host;
}

const PortClaim* ClaimOfWebPorts(const ClusterView& view) {
  const auto& ports = view.resources().ports();
  for (const PortId& id : {PortId{80}, PortId{443}}) {
    const auto first = ports.lower_bound(ClusterPort{id, ""});
    if (first != ports.end() && first->first.id == id) return &first->second;
  }
  return nullptr;
}

Route RouteRecordOf(const ServiceId& service, RouteSpec spec) {
  const std::vector<std::string> users = std::exchange(spec.users, {});
  Route route{service.app, service.name, std::move(spec)};
  if (users.empty()) return route;
  route.users_digest = HexDigest(absl::StrJoin(users, "\n"));
  return route;
}

std::optional<std::string> ProbeIdOf(const Route& route, const Task& task) {
  constexpr size_t kDigits = 8;
  if (!task.allocation || !task.status || !task.status->ready()) return std::nullopt;
  const std::vector<RouteSpec>& routes = task.allocation->spec->routes;
  const auto own = std::ranges::find(routes, route.spec.name(), &RouteSpec::name);
  if (own == routes.end() || own->redirect || route.spec.redirect) return std::nullopt;
  return HexDigest(absl::StrCat(task.allocation->id.str(), ":", own->port)).substr(0, kDigits);
}

std::optional<RouteProblem> ProblemOfCertificate(const Certificate* certificate, Millis now) {
  if (certificate == nullptr || (!certificate->for_hosts && !certificate->error)) {
    return RouteProblem{RouteTrouble::kPending, "the certificate is being ordered"};
  }
  const auto text = [](Millis time) {
    return absl::FormatTime("%Y-%m-%d %H:%M UTC", absl::FromUnixMillis(time), absl::UTCTimeZone());
  };
  std::string cause = certificate->error.value_or("no renewal has been tried");
  if (certificate->error && certificate->retry_at > 0)
    absl::StrAppend(&cause, " (next attempt: ", text(certificate->retry_at), ")");
  if (certificate->source == Certificate::Source::kUser) cause = "replace it with `kvctl cert add`";
  if (!certificate->for_hosts)
    return RouteProblem{RouteTrouble::kBroken, "there is no certificate: " + cause};
  const Millis left = certificate->expires - now;
  const Millis warning =
      std::min<Millis>((certificate->expires - certificate->begins) / 4, 21 * 86'400'000LL);
  if (left > warning && !certificate->error) return std::nullopt;
  return RouteProblem{left > 0 ? RouteTrouble::kWarning : RouteTrouble::kBroken,
                      absl::StrCat("the certificate ", left > 0 ? "expires" : "expired", " on ",
                                   text(certificate->expires), "; ", cause)};
}

const Release* ActiveReleaseOf(const AppView& app) {
  using Step = RolloutStatus::Step;
  if (!app.desired || !app.status) return nullptr;
  const bool back = app.status->step == Step::kRollingBack || app.status->step == Step::kRolledBack;
  const auto found = app.releases.find(back ? app.status->good.value_or(0) : app.status->release);
  return found != app.releases.end() ? &found->second : nullptr;
}

std::vector<RouteState> RouteStatesOf(const ClusterView& view, const std::optional<AppId>& only,
                                      Millis now) {
  std::vector<RouteState> states;
  for (const auto& [id, app] : view.apps()) {
    const Release* const release = ActiveReleaseOf(app);
    if (release == nullptr || (only && id != *only)) continue;
    for (const auto& [name, service] : release->application.services) {
      for (const RouteSpec& spec : service->routes) {
        const Route route = RouteRecordOf({id, name}, spec);
        states.push_back({route, ProblemOfRoute(view, route, now)});
      }
    }
  }
  for (const auto& [id, tasks] : view.tasks_by_app()) {
    if (!only || id == *only) AddLostRoutes(view, id, states);
  }
  return states;
}

}  // namespace keelson::model
