#include "cluster/control/routes/proxies.h"

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "base/try.h"
#include "client/keelson/recipes/async.h"
#include "cluster/control/application_store.h"
#include "cluster/control/apps/known_services.h"
#include "cluster/control/finalized.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/model/route_health.h"

namespace keelson::control {
namespace {

bool HasOlderProxy(const model::HostView& host) {
  return host.info && !host.info->features.contains(model::kProxyFeature);
}

Future<Done> CheckProxiesKnow(const Context& context, const model::ClusterView& view,
                              std::string feature) {
  for (const auto& [name, host] : view.hosts()) {
    if (!HasOlderProxy(host)) continue;
    co_return Refused(absl::FailedPreconditionError(absl::StrCat(
        "the agent of ", name, " is too old for ", feature, "; upgrade or remove that host")));
  }
  const auto ask = [&context,
                    feature](const client::recipes::WaitOptions&) -> absl::StatusOr<Done> {
    KEELSON_TRY(RequireFinalized(context.client,
                                 absl::StrCat("the previous release does not know ", feature)));
    return Done();
  };
  KEELSON_AWAIT_RESULT(finalized, client::recipes::Async(context.client, ask));
  if (!finalized.ok()) co_return Refused(finalized.status());
  co_return Done();
}

std::optional<std::string> NewRouteFeatureOf(const model::ApplicationSpec& application) {
  for (const auto& [name, spec] : application.services) {
    for (const model::RouteSpec& route : spec->routes) {
      if (route.redirect) return "the redirect of " + route.name();
      if (route.is_wildcard()) return "the wildcard " + route.host;
    }
  }
  return std::nullopt;
}

}  // namespace

Future<Done> CheckRouteFeatures(const Context& context, const model::ClusterView& view,
                                const model::ApplicationSpec& application) {
  const std::optional<std::string> feature = NewRouteFeatureOf(application);
  if (feature) KEELSON_AWAIT_OK(CheckProxiesKnow(context, view, *feature));
  co_return Done();
}

Future<Done> CheckTrustedProxies(const Context& context) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  KEELSON_AWAIT_OK(CheckProxiesKnow(context, view, "trusted proxies"));
  co_return Done();
}

Future<std::vector<std::string>> AwaitProxySetting(const Context& context) {
  std::vector<std::string> absent;
  const auto applied = [&absent](const model::ClusterView& view) -> absl::StatusOr<GoalState> {
    absent.clear();
    if (view.records().Of<model::Route>().empty()) return Reached();
    for (const auto& [name, host] : view.hosts()) {
      if (!host.live) absent.push_back(name);
      if (!host.live || HasOlderProxy(host)) continue;
      const auto* const report = view.records().Find<model::IngressReport>({.scope = name});
      if (report == nullptr || report->revision < view.RevisionOf(model::IngressSetting::kKeys)) {
        return UnderWay{.timeout = absl::Seconds(90),
                        .error = absl::DeadlineExceededError(absl::StrCat(
                            "the setting is stored, but ", name, " has not applied it yet"))};
      }
      if (!report->error) continue;
      return absl::FailedPreconditionError(absl::StrCat("the setting is stored, but the proxy of ",
                                                        name, " fails: ", *report->error));
    }
    return Reached();
  };
  ClusterWatch watch(context);
  KEELSON_AWAIT_OK(watch.WaitFor(ClusterWatch::Goal(applied), {.needs_scheduler = false}));
  co_return std::move(absent);
}

absl::StatusOr<std::vector<TaskLocation>> LocateAccessLogs(const model::ClusterView& view,
                                                           const AppId& app) {
  if (!IngressSettingOf(view).proxy.access_log) {
    return Refused(absl::FailedPreconditionError(
        "the access log is switched off; an admin can run `kvctl ingress set --access-log`"));
  }
  std::vector<TaskLocation> logs;
  for (const auto& [name, host] : view.hosts()) {
    if (!host.info) continue;
    if (host.live && HasOlderProxy(host)) {
      return Refused(absl::FailedPreconditionError(
          absl::StrCat("the agent of ", name, " is too old to keep an access log; upgrade it")));
    }
    logs.push_back({.slot = {{app, "proxy"}},
                    .host = AgentAddress(name, *host.info),
                    .host_is_lost = !host.live});
  }
  return logs;
}

Future<std::vector<TaskLocation>> FindAccessLogs(const Context& context, AppId app,
                                                 std::vector<std::string> services) {
  if (!context.agents.ok()) co_return context.agents.status();
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  if (DesiredRelease(view, app) == nullptr && view.TasksOf(app).empty())
    co_return NoSuchApplication(app);
  if (absl::Status known = CheckServicesExist(view, app, services); !known.ok()) co_return known;
  co_return LocateAccessLogs(view, app);
}

}  // namespace keelson::control
