#include "tests/hosts/problem_rules.h"

#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/route_health.h"
#include "cluster/schedule/service.h"

namespace keelson::sim {
namespace {

constexpr int kOutageSeconds = 60;

// No release of the application works, and only its user can change that.
bool StaysFailed(const model::AppView& app) {
  using Step = model::RolloutStatus::Step;
  return app.status && (app.status->step == Step::kFailed ||
                        (app.status->step == Step::kRollingBack && !app.status->stuck.empty()));
}

// Neither the problem of a host nor a completed rollback tells the user that a service is down.
bool ReportsOutage(const status::Problem& problem, const model::ServiceId& service,
                   const model::AppView& app) {
  if (problem.kind == status::Kind::kNoScheduler) return true;
  if (problem.app != service.app) return false;
  if (problem.kind == status::Kind::kReleaseFailed) return StaysFailed(app);
  return problem.service == service.name;
}

std::string ProblemLine(const status::Problem& problem) {
  return absl::StrCat(problem.id(), ": ", problem.cause);
}

}  // namespace

ProblemRules::ProblemRules(SimCluster& cluster, const Rules& rules, const HostFaults::Hosts& hosts)
    : cluster_(cluster), rules_(rules), hosts_(hosts) {
  CheckEverySecond();
}

void ProblemRules::CheckEverySecond() {
  cluster_.world().After(std::chrono::seconds(1), [this] { CheckEverySecond(); });
  auto earlier = std::exchange(outages_, {});
  for (const auto& [service, replicas] : CountReplicas()) {
    if (replicas.wanted > 0 && replicas.serving == 0) outages_[service] = earlier[service];
  }
  if (outages_.empty() || !HasQuorum()) return;

  const status::Problems problems = CurrentProblems();
  for (auto& [service, outage] : outages_) {
    const model::AppView& app = rules_.truth().apps().at(service.app);
    ++outage.unreported;
    for (const status::Problem& problem : problems) {
      if (ReportsOutage(problem, service, app)) outage.unreported = 0;
    }
    if (++outage.seconds == kOutageSeconds && !StaysFailed(app))
      cluster_.Count("services that did not serve for a minute");
  }
  CheckReported(kOutageSeconds);
}

void ProblemRules::CheckCalm() const {
  constexpr int kBetweenAttempts = 10;  // A crash loop has calm moments.
  CheckReported(kBetweenAttempts);
}

void ProblemRules::CheckReported(int max_unreported) const {
  for (const auto& [service, outage] : outages_) {
    if (outage.seconds < kOutageSeconds || outage.unreported < max_unreported) continue;
    rules_.Broken(absl::StrCat(service.ToString(), " has not served for ", outage.seconds,
                               " s, and has had no problem for ", outage.unreported, " s",
                               Evidence()));
  }
}

void ProblemRules::AwaitHealed() {
  constexpr int kMaxSeconds = 120;
  for (int second = 0;; ++second) {
    const status::Problems problems = CurrentProblems();
    if (problems.empty()) return cluster_.Count("healed clusters without a problem");
    const auto wrong =
        absl::c_find_if(problems, [this](const status::Problem& one) { return !HasCause(one); });
    if (wrong == problems.end()) return cluster_.Count("healed clusters with a broken application");
    if (second == kMaxSeconds)
      rules_.Broken("a healed cluster has the problem " + ProblemLine(*wrong) + Evidence());
    cluster_.world().RunUntil(cluster_.world().now() + std::chrono::seconds(1));
  }
}

// The end of the faults does not repair what users have deployed, or what a restored store lacks.
bool ProblemRules::HasCause(const status::Problem& problem) const {
  if (problem.kind == status::Kind::kVolumeUnavailable) return LacksVolume(problem.host);
  const auto& apps = rules_.truth().apps();
  const auto app = problem.app ? apps.find(*problem.app) : apps.end();
  if (app == apps.end() || !app->second.desired) return problem.app && rules_.was_restored();
  if (StaysFailed(app->second)) return true;
  if (problem.kind == status::Kind::kReleaseFailed) {
    return app->second.status &&
           app->second.status->step == model::RolloutStatus::Step::kRolledBack;
  }
  const Replicas replicas = CountReplicas()[{app->first, problem.service}];
  return replicas.serving < replicas.wanted || replicas.crashing > 0;
}

bool ProblemRules::LacksVolume(const std::string& host_name) const {
  for (const auto& host : hosts_) {
    if (host->name() != host_name) continue;
    for (const auto& [name, record] : rules_.truth().resources().volumes()) {
      if (record.host == host_name && !record.removed && !host->engine().volumes().contains(name))
        return true;
    }
  }
  return false;
}

bool ProblemRules::HasQuorum() const {
  const auto working = absl::c_count_if(
      cluster_.members(), [](const auto& member) { return member->up() && !member->paused(); });
  return 2 * working > std::ssize(cluster_.members()) && cluster_.Leader() != nullptr;
}

std::map<model::ServiceId, ProblemRules::Replicas> ProblemRules::CountReplicas() const {
  std::map<model::ServiceId, Replicas> counts;
  for (const auto& [id, app] : rules_.truth().apps()) {
    const model::Release* const release = model::ActiveReleaseOf(app);
    if (release == nullptr) continue;
    for (const auto& [name, spec] : release->application.services) {
      if (app.desired->IsStopped(name)) continue;
      const schedule::Service service = schedule::ServiceOf(name, spec);
      int64_t& wanted = counts[{id, name}].wanted;
      wanted = service.global ? std::ssize(hosts_) : service.replicas;
      if (app.desired->scale.contains(name)) wanted = app.desired->scale.at(name);
    }
  }
  for (const auto& host : hosts_) {
    for (const auto& [id, container] : host->engine().containers()) {
      if (!host->has_power() || container.status != "running") continue;
      const JsonValue& labels = *container.body.Find("Labels");
      if (labels.TextOf("com.docker.compose.oneoff") == "True") continue;
      Replicas& replicas = counts[{model::AppId(labels.TextOf("com.docker.compose.project")),
                                   labels.TextOf("com.docker.compose.service")}];
      ++(container.body.TextOf("Image") == "broken:1" ? replicas.crashing : replicas.serving);
    }
  }
  return counts;
}

// The reader's clock differs from those of the other hosts, as the alerter's does.
status::Problems ProblemRules::CurrentProblems() const {
  return status::ProblemsOf(rules_.truth(), hosts_.front()->Now());
}

std::string ProblemRules::Evidence() const {
  const model::ClusterView& truth = rules_.truth();
  std::string text = absl::StrCat("\n  time ", hosts_.front()->Now(), ", scheduler ",
                                  truth.scheduler().value_or("none"),
                                  rules_.was_restored() ? ", restored store" : "");
  for (const status::Problem& problem : CurrentProblems())
    absl::StrAppend(&text, "\n  problem ", ProblemLine(problem));
  for (const auto& host : hosts_) {
    absl::StrAppend(&text, "\n  ", host->name(), truth.IsLive(host->name()) ? " live" : " lost",
                    host->has_power() ? "" : ", no power", host->has_agent() ? "" : ", no agent");
    for (const auto& [id, container] : host->engine().containers()) {
      absl::StrAppend(&text, "\n    ", container.name, " ", container.body.TextOf("Image"), " ",
                      container.status);
    }
  }
  for (const auto& [id, task] : truth.tasks()) {
    absl::StrAppend(&text, "\n  task ", id.allocation.str(), " on ", id.host, " ",
                    task.status ? model::ToJson(*task.status) : "without a status");
    if (!task.allocation) continue;
    absl::StrAppend(&text, ", allocated at ", task.allocation->since, " for release ",
                    task.allocation->release, task.allocation->stopped ? ", stopped" : "");
  }
  for (const auto& [key, value] : rules_.pairs()) {
    if (key.ends_with("/wanted") || key.ends_with("/status") || absl::StrContains(key, "/volumes/"))
      absl::StrAppend(&text, "\n  ", key, " ", value);
  }
  return text;
}

}  // namespace keelson::sim
