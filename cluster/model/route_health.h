// What the records of routes, certificates and hosts mean for a visitor.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"
#include "cluster/model/ingress_records.h"

namespace keelson::model {

IngressSetting IngressSettingOf(const ClusterView& view);

// The names of the routes that use TLS.
std::set<std::string> TlsNamesOf(const ClusterView& view);

// The name of the record that serves `host`. A user's certificate goes before an automatic one.
// Of an automatic wildcard and the name's own certificate, the one that lasts longer serves.
std::string CertificateNameFor(const ClusterView& view, const std::string& host);

// A claim of port 80 or 443, or null.
const PortClaim* ClaimOfWebPorts(const ClusterView& view);

// The record that the route of a service needs, without its sealed users.
Route RouteRecordOf(const ServiceId& service, RouteSpec spec);

// Identifies a container and its port for `route`. Absent unless the task is ready and has that
// route. The id is short, because every deployment downloads those of all applications.
std::optional<std::string> ProbeIdOf(const Route& route, const Task& task);

struct RouteProblem {
  enum class Kind {
    kBroken,   // Visitors get an error.
    kPending,  // The same, but that should end by itself.
    kWarning,  // It works for now.
  };
  Kind kind = Kind::kBroken;
  std::string message = {};
};

// `certificate` may be null.
std::optional<RouteProblem> ProblemOfCertificate(const Certificate* certificate, Millis now);

// Whether the proxy of a live host fails, or has not applied `revision` yet.
std::optional<RouteProblem> ProblemOfProxies(const ClusterView& view, int64_t revision);

struct RouteState {
  Route route = {};
  std::optional<RouteProblem> problem = {};  // The worst one.

  std::string url() const {
    return (route.spec.uses_tls() ? "https://" : "http://") + route.spec.name();
  }
};

// The release whose containers the scheduler aims at, or null.
const Release* ActiveReleaseOf(const AppView& app);

// The routes of the active releases, of all applications or of one.
std::vector<RouteState> RouteStatesOf(const ClusterView& view, const std::optional<AppId>& only,
                                      Millis now);

}  // namespace keelson::model
