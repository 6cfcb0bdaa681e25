// The problems of routes, entry addresses and certificates.
#include <algorithm>
#include <map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "cluster/model/entry_health.h"
#include "cluster/model/host_health.h"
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
      known.starts |= cause.kind == Kind::kServiceDown && cause.alert_after == kSlowWorkAlertAfter;
      known.alert_after = std::max(known.alert_after, cause.alert_after);
    }
  }

  bool IsStarting(const model::ServiceId& service) const {
    const auto found = services_.find(service);
    return found != services_.end() && found->second.starts;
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
    bool starts = false;
  };
  std::optional<std::string> failed_proxy_;
  std::map<model::ServiceId, OfService> services_;
};

std::vector<const model::Task*> ReadyTasksOf(const model::ClusterView& view,
                                             const model::Route& route) {
  std::vector<const model::Task*> ready;
  for (const auto* const entry : view.TasksOf(route.app)) {
    const model::Task& task = entry->second;
    if (task.allocation && task.allocation->service() == route.service && task.status &&
        task.status->ready() && view.IsLive(entry->first.host))
      ready.push_back(&task);
  }
  return ready;
}

bool StaysRefused(const model::ClusterView& view, const model::Route& route, model::Millis now) {
  constexpr model::Millis kPortOpensWithin = 120'000;  // `kvctl up` waits as long.
  bool is_overdue = false;
  for (const model::Task* const task : ReadyTasksOf(view, route)) {
    const auto* const report =
        view.records().Find<model::IngressReport>({.scope = task->allocation->host});
    if (report == nullptr || !report->refused.contains(route.spec.name())) return false;
    is_overdue |= now - task->status->since >= kPortOpensWithin;
  }
  return is_overdue;
}

// A rollout asks only whether a route serves all visitors yet. This tells delays from failures.
model::RouteProblem JudgeRoute(const model::ClusterView& view, const model::RouteState& state,
                               const RouteCauses& causes, model::Millis now) {
  using Trouble = model::RouteProblem::Kind;
  const model::Route& route = state.route;
  const model::RouteProblem& found = *state.problem;
  if (found.kind == Trouble::kPending && StaysRefused(view, route, now))
    return {Trouble::kBroken, found.message};
  if (found.kind != Trouble::kBroken ||
      !found.message.starts_with(route.service + " has no ready container"))
    return found;
  // The fault is that of another host, or of the path to it, and is reported as such.
  for (const model::Task* const task : ReadyTasksOf(view, route)) {
    const std::string& host = task->allocation->host;
    if (!model::OwnProblemsOf(view.hosts().at(host)).empty()) continue;
    return {Trouble::kPending, absl::StrCat(route.service, " is ready on ", host,
                                            ", but may not be reachable through every host")};
  }
  if (!view.apps().contains(route.app)) return found;
  const auto& rollout = view.apps().at(route.app).status;
  if (rollout && rollout->step == model::RolloutStatus::Step::kRolling &&
      causes.IsStarting({route.app, route.service}))
    return {Trouble::kPending, found.message};
  return found;
}

void AddEntryProblems(const model::ClusterView& view, Problems& out) {
  for (const auto& [key, entry] : view.records().Of<model::EntryAddress>()) {
    const auto problem = ProblemOfEntry(view, key.name);
    if (!problem) continue;
    const bool is_broken = problem->kind == model::RouteProblem::Kind::kBroken;
    out.push_back(
        {.kind = Kind::kRouteBroken,
         .subject = "entry address " + key.name,
         .cause = absl::StrCat("the entry address ", key.name, ": ", problem->message),
         .advice = "The cluster keeps trying. `kvctl entry ls` lists all entry addresses.",
         .severity = is_broken ? Severity::kFailure : Severity::kWarning,
         .why = problem->message});
  }
}

void AddZoneProblems(const model::ClusterView& view, Problems& out) {
  for (const auto& [key, zone] : view.records().Of<model::DnsZone>()) {
    const model::DnsZoneTest* const test = model::TestOfZone(view, key.name);
    if (test == nullptr || !test->error) continue;
    out.push_back(
        {.kind = Kind::kCertificate,
         .subject = "zone " + key.name,
         .cause = absl::StrCat("the zone ", key.name, " has failed its test: ", *test->error),
         .advice = "Remove the cause, and add the zone again with `kvctl dns add`.",
         .severity = Severity::kWarning,
         .why = *test->error});
  }
}

}  // namespace

void AddRouteProblems(const model::ClusterView& view, model::Millis now, Problems& out) {
  using Trouble = model::RouteProblem::Kind;
  constexpr model::Millis kDay = 86'400'000;
  const RouteCauses causes(out);
  for (const model::RouteState& state : RouteStatesOf(view, std::nullopt, now)) {
    if (!state.problem) continue;
    const model::RouteProblem judged = JudgeRoute(view, state, causes, now);
    out.push_back(
        {.kind = Kind::kRouteBroken,
         .app = state.route.app,
         .service = state.route.service,
         .subject = "route " + state.url(),
         .cause = state.url() + ": " + judged.message,
         .advice = "`kvctl ingress ls` and `kvctl cert ls` list all routes and certificates.",
         .quiet = judged.kind == Trouble::kWarning,
         .severity = judged.kind == Trouble::kBroken ? Severity::kFailure : Severity::kWarning,
         .why = judged.message});
    if (judged.kind == Trouble::kPending) out.back().alert_after = kSlowWorkAlertAfter;
    causes.Follow({state.route.app, state.route.service}, out.back());
  }

  AddEntryProblems(view, out);
  AddZoneProblems(view, out);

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
