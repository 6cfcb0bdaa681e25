// The problems of routes and certificates.
#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"
#include "cluster/model/route_health.h"
#include "cluster/status/sources.h"

namespace keelson::status {
namespace {

// The alert of a route follows that of its service or of the proxies, if either has a problem.
class RouteCauses {
 public:
  explicit RouteCauses(const Problems& problems) {
    for (const Problem& cause : problems) {
      if (cause.kind == Kind::kProxyDown) failed_proxy_ = cause.host;
      if (!cause.app) continue;
      OfService& known = services_[{*cause.app, cause.service}];
      if (cause.group) known.group = cause.group;
      known.alert_after = std::max(known.alert_after, cause.alert_after);
    }
  }

  void Follow(const model::ServiceId& service, Problem& route) const {
    if (failed_proxy_) {
      route.group = "routes through " + *failed_proxy_;
      route.alert_after = InfoOf(route.kind).alert_after;
    }
    const auto found = services_.find(service);
    if (found == services_.end()) return;
    const OfService& cause = found->second;
    if (cause.group) route.group = "routes to " + *cause.group;
    route.alert_after = std::max(route.alert_after, cause.alert_after);
  }

 private:
  struct OfService {
    std::optional<std::string> group;
    model::Millis alert_after = 0;
  };
  std::optional<std::string> failed_proxy_;
  std::map<model::ServiceId, OfService> services_;
};

}  // namespace

void AddRouteProblems(const model::ClusterView& view, model::Millis now, Problems& out) {
  using Trouble = model::RouteProblem::Kind;
  constexpr model::Millis kDay = 86'400'000;
  const RouteCauses causes(out);
  for (const model::RouteState& state : RouteStatesOf(view, std::nullopt, now)) {
    if (!state.problem) continue;
    out.push_back(
        {.kind = Kind::kRouteBroken,
         .app = state.route.app,
         .service = state.route.service,
         .subject = "route " + state.url(),
         .cause = state.url() + ": " + state.problem->message,
         .advice = "`kvctl ingress ls` and `kvctl cert ls` list all routes and certificates.",
         .quiet = state.problem->kind == Trouble::kWarning,
         .severity =
             state.problem->kind == Trouble::kBroken ? Severity::kFailure : Severity::kWarning,
         .why = state.problem->message});
    if (state.problem->kind == Trouble::kPending) out.back().alert_after = kSlowWorkAlertAfter;
    causes.Follow({state.route.app, state.route.service}, out.back());
  }

  std::set<std::string> names;  // A wildcard serves several routes.
  for (const std::string& host : TlsNamesOf(view)) names.insert(CertificateNameFor(view, host));
  for (const std::string& name : names) {
    const auto* const certificate = view.records().Find<model::Certificate>({name});
    const auto problem = ProblemOfCertificate(certificate, now);
    if (!problem || problem->kind == Trouble::kPending) continue;
    out.push_back(
        {.kind = Kind::kCertificate,
         .subject = "certificate " + name,
         .cause = absl::StrCat(name, ": ", problem->message),
         .advice = certificate->source == model::Certificate::Source::kUser
                       ? "Add a new certificate. To get an automatic one, run `kvctl cert rm " +
                             ShellWord(name) + "`."
                       : "Remove the cause, and run `kvctl cert renew " + ShellWord(name) + "`.",
         .occurrence = now / kDay,  // The alert repeats, because the problem gets worse by itself.
         .why = problem->message});
  }
}

}  // namespace keelson::status
