// What needs the proxies of all hosts: their setting, wildcards and redirects, and the access log.
#pragma once

#include <string>
#include <vector>

#include "cluster/control/containers/tasks.h"
#include "cluster/model/ingress_records.h"

namespace keelson::control {

// Refuses wildcards and redirects while a host may run, or return to, a release without them.
Future<Done> CheckRouteFeatures(const Context& context, const model::ClusterView& view,
                                const model::ApplicationSpec& application);
// The same for trusted proxies.
Future<Done> CheckTrustedProxies(const Context& context);

// Waits until the proxies of all live hosts have the stored setting. Yields the other hosts, whose
// proxies may still run with the former one.
Future<std::vector<std::string>> AwaitProxySetting(const Context& context);

// Returns one location for each host, for the functions of containers/logs.h.
absl::StatusOr<std::vector<TaskLocation>> LocateAccessLogs(const model::ClusterView& view,
                                                           const AppId& app);
// The same from the store. NotFound for an unknown application or service.
Future<std::vector<TaskLocation>> FindAccessLogs(const Context& context, AppId app,
                                                 std::vector<std::string> services);

}  // namespace keelson::control
