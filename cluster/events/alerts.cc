#include "cluster/events/alerts.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/host_health.h"
#include "cluster/model/job_records.h"
#include "cluster/model/mirror.h"
#include "cluster/model/route_health.h"

namespace keelson::events {
namespace {

class Collector {
 public:
  Collector(const model::ClusterView& view, model::Millis now) : view_(view), now_(now) {}

  Alerts Collect() {
    AddHosts();
    for (const auto& [id, app] : view_.apps()) {
      if (app.desired && app.status) AddApplication(id, *app.status);
    }
    AddJobs();
    AddBackups();
    AddCopies();
    for (const std::string& host : TlsNamesOf(view_)) {
      const std::string name = CertificateNameFor(view_, host);
      const auto problem =
          ProblemOfCertificate(view_.records().Find<model::Certificate>({name}), now_);
      if (!problem || problem->kind == model::RouteProblem::Kind::kPending) continue;
      // It is repeated each day, because it gets worse by itself.
      Add("certificate",
          {now_, std::nullopt, "certificate " + name, "needs attention", problem->message},
          now_ / 86'400'000);
    }
    return std::move(alerts_);
  }

 private:
  void Add(const char* kind, model::StoredEvent event, int64_t occurrence = 0) {
    event.alert = kind;
    event.occurrence = absl::StrCat(occurrence);
    alerts_.emplace(absl::StrCat(kind, "/", event.subject), event);
  }

  void AddHosts() {
    constexpr model::Millis kLasting = 60'000;
    for (const auto& [name, host] : view_.hosts()) {
      // A drained host is expected to go down.
      if (!host.info || host.drained()) continue;
      const std::string subject = "host " + name;
      if (!host.live && now_ - host.info->reporting_since > 5000)
        Add("host-lost", {now_, std::nullopt, subject, "is lost", "its agent does not report"});
      for (const model::HostProblem& problem : OwnProblemsOf(host)) {
        if (now_ - problem.since >= kLasting)
          Add("host-problem", {now_, std::nullopt, subject, problem.message});
      }
    }
  }

  void AddApplication(const model::AppId& app, const model::RolloutStatus& status) {
    using Step = model::RolloutStatus::Step;
    constexpr model::Millis kOverdue = 120'000;
    if (status.step == Step::kFailed || status.step == Step::kRollingBack ||
        status.step == Step::kRolledBack) {
      Add("release-failed",
          {now_, app, absl::StrCat("application ", app.str(), ", release ", status.release),
           "has failed", status.message},
          status.attempt);
    }
    for (const auto* const entry : view_.TasksOf(app)) {
      const model::Task& task = entry->second;
      if (!task.allocation || !task.status || task.allocation->is_job() || task.allocation->stopped)
        continue;
      const bool fails = task.status->failing() ||
                         (task.status->phase == model::Phase::kFailed && !task.status->refused());
      // The failure of a new container is reported as that of its release.
      const int64_t release = task.allocation->release;
      const bool is_on_trial = release > status.good.value_or(0) ||
                               (status.step == Step::kRollingBack && release == status.release);
      // A rollout may wait without a limit for a service with data, and does not fail meanwhile.
      const bool is_awaited = status.step == Step::kRolling && task.status->running &&
                              now_ - task.status->since >= kOverdue &&
                              absl::c_any_of(status.waiting, [&task](const model::Waiting& one) {
                                return one.service == task.allocation->service() &&
                                       one.slot == task.allocation->slot.number;
                              });
      if (!fails || (is_on_trial && !is_awaited) || !view_.IsLive(entry->first.host)) continue;
      Add("service-failing", {now_, app, "service " + task.allocation->slot.service.ToString(),
                              "fails on " + entry->first.host, task.status->message});
    }
  }

  void AddJobs() {
    for (const auto& [key, status] : view_.records().Of<model::ScheduleStatus>()) {
      const model::AppId app(key.scope);
      const std::string subject = absl::StrCat("job ", key.scope, "/", key.name);
      if (status.error) Add("job-failed", {now_, app, subject, "cannot run", *status.error});
      if (const model::JobRun* const run = status.LastFailure()) {
        const char* const what =
            run->state == model::JobRun::State::kUnknown ? "has an unknown result" : "has failed";
        Add("job-failed", {now_, app, subject, what, run->name + ": " + run->message},
            run->started);
      }
    }
  }

  void AddCopies() {
    constexpr model::Millis kLasting = 300'000;
    for (const auto& [key, mirror] : view_.records().Of<model::Mirror>()) {
      const auto* const copy = view_.records().Find<model::CopyState>({key.name, mirror.primary});
      if (mirror.removed || copy == nullptr || copy->current || copy->term != mirror.term ||
          now_ - copy->since < kLasting)
        continue;
      Add("copy-stale", {now_, mirror.app, "mirror " + key.name, "has no current second copy",
                         "its services cannot fail over; see `kvctl volume ls`"});
    }
  }

  void AddBackups() {
    for (const auto& [key, status] : view_.records().Of<model::BackupStatus>()) {
      const model::AppId app(key.scope);
      if (!view_.apps().contains(app)) continue;
      for (const auto& [kind, attempts] :
           {std::pair("backup of ", &status.failed), {"drill of ", &status.drills}}) {
        for (const auto& [volume, attempt] : *attempts) {
          if (attempt.error)
            Add("backup-failed", {now_, app, kind + volume, "has failed", *attempt.error},
                attempt.time);
        }
      }
    }
    for (const auto& [key, status] : view_.records().Of<model::StoreBackupStatus>()) {
      if (!status.error || view_.records().Find<model::BackupTarget>(key) == nullptr) continue;
      Add("backup-failed",
          {now_, std::nullopt, "backup of the store to " + key.name, "has failed", *status.error},
          status.attempted);
    }
  }

  const model::ClusterView& view_;
  const model::Millis now_;
  Alerts alerts_;
};

}  // namespace

Alerts AlertsOf(const model::ClusterView& view, model::Millis now) {
  return Collector(view, now).Collect();
}

}  // namespace keelson::events
