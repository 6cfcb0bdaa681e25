#include "cluster/jobs/schedules.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "cluster/model/app_limits.h"
#include "cluster/model/codec.h"
#include "cluster/model/cron.h"

namespace keelson::jobs {
namespace {

using model::JobRun;
using model::Millis;
using model::ScheduleStatus;
using State = JobRun::State;

constexpr size_t kRunsKept = 20;
constexpr Millis kLostAfter = 60'000;
constexpr Millis kDay = 86'400'000;

// The jobs of a release that has never been ready do not run.
const model::ApplicationSpec* GoodApplication(const model::AppView& app) {
  if (!app.desired || !app.status) return nullptr;
  const auto found = app.releases.find(app.status->good.value_or(0));
  return found != app.releases.end() ? &found->second.application : nullptr;
}

void End(State state, std::string message, Millis now, JobRun* run) {
  run->state = state;
  run->message = std::move(message);
  run->ended = now;
}

void ReadTask(const model::TaskStatus& status, Millis now, JobRun* run) {
  if (status.running) run->state = State::kRunning;
  if (status.phase == model::Phase::kComplete) {
    run->exit_code = 0;
    return End(State::kSucceeded, "", now, run);
  }
  if (!status.failing() && (status.phase != model::Phase::kFailed || status.refused())) return;
  if (status.exit_code < 0) return End(State::kUnknown, status.message, now, run);
  if (status.exit_code != 0) run->exit_code = status.exit_code;
  End(State::kFailed, status.message, now, run);
}

class Schedule {
 public:
  Schedule(const model::ClusterView& view, const model::ServiceId& id, Millis now)
      : view_(view),
        id_(id),
        now_(now),
        stored_(view.records().Find<ScheduleStatus>({id.name, id.app.str()})) {
    if (stored_ != nullptr) status_ = *stored_;
    if (const auto found = view.apps().find(id.app); found != view.apps().end())
      app_ = &found->second;
    const model::ApplicationSpec* const good = app_ != nullptr ? GoodApplication(*app_) : nullptr;
    if (good != nullptr && good->services.contains(id.name))
      spec_ = good->services.at(id.name)->schedule;
  }

  std::optional<Change> Decide(const FindZone& zones) {
    if (app_ == nullptr || !app_->desired) return Change{id_};
    if (!app_->unreadable.empty()) return std::nullopt;
    const bool stopped = app_->desired->IsStopped(id_.name);
    if (IsActive()) {
      Observe(stopped && status_.schedule, &status_.runs.back());
      if (!IsActive()) return Change{id_, status_, std::nullopt, status_.runs.back().name};
    }
    if (!spec_ && !IsActive()) return Change{id_};
    if (std::exchange(status_.schedule, stopped ? std::nullopt : spec_) != status_.schedule)
      status_.next.reset();
    status_.error.reset();
    if (const auto due = status_.schedule ? TakeDue(*status_.schedule, zones) : std::nullopt)
      return Start(*due, false);
    if (stored_ != nullptr && *stored_ == status_) return std::nullopt;
    return Change{id_, status_};
  }

  absl::StatusOr<Change> StartNow() {
    if (!spec_) {
      return absl::NotFoundError(absl::StrCat("no release of ", id_.app.str(),
                                              " that was ready has a service ", id_.name,
                                              " with x-schedule; `kvctl run` runs other services"));
    }
    if (!IsActive() && !IsStopping()) return Start(now_, true);
    return absl::Status(
        IsActive() ? absl::StatusCode::kFailedPrecondition : absl::StatusCode::kAborted,
        absl::StrCat(status_.runs.back().name, " has not ended, and runs do not overlap"));
  }

 private:
  bool IsActive() const { return !status_.runs.empty() && status_.runs.back().active(); }

  const model::ClusterView::Tasks::value_type* TaskOf(const JobRun& run) const {
    for (const auto* const task : view_.TasksOf(id_.app)) {
      if (task->second.slot()->service.name == run.name) return task;
    }
    return nullptr;
  }

  // Whether a run has ended, and its container may still work on a live host.
  bool IsStopping() const {
    return std::ranges::any_of(status_.runs, [this](const JobRun& run) {
      const auto* const task = run.active() || run.exit_code ? nullptr : TaskOf(run);
      return task != nullptr && view_.IsLive(task->first.host);
    });
  }

  void Observe(bool stops, JobRun* run) const {
    run->message.clear();
    for (const model::Waiting& waiting : app_->status.value_or(model::RolloutStatus()).waiting) {
      if (waiting.service == run->name) run->message = waiting.reason;
    }
    if (const auto* const task = TaskOf(*run)) {
      run->host = task->first.host;
      if (const auto& status = task->second.status) ReadTask(*status, now_, run);
      if (!run->active()) return;
    }
    const bool lost = !run->host.empty() && !view_.IsLive(run->host);
    run->host_lost = lost ? std::optional(run->host_lost.value_or(now_)) : std::nullopt;
    const bool removed = stops || !app_->jobs.contains(run->name);
    if (lost) {
      run->message = "the host " + run->host + " is lost";
      if (removed || now_ - run->host_lost.value_or(now_) >= kLostAfter)
        End(State::kUnknown, run->message, now_, run);
    } else if (removed) {
      End(State::kCancelled, "a user has stopped or removed it", now_, run);
    } else if (now_ >= run->deadline) {
      End(State::kTimedOut,
          absl::StrCat("the timeout of ",
                       absl::FormatDuration(absl::Milliseconds(run->deadline - run->started)),
                       " has passed", run->message.empty() ? "" : ": ", run->message),
          now_, run);
    }
  }

  // Returns the due time that gets a run now. After an outage, that run makes up for all.
  std::optional<Millis> TakeDue(const model::ScheduleSpec& spec, const FindZone& zones) {
    const auto cron = model::Cron::Parse(spec.cron);
    const auto zone = model::IsZoneName(spec.timezone) ? zones(spec.timezone) : std::nullopt;
    if (!cron || !zone) {
      status_.error = cron ? absl::StrCat(view_.scheduler().value_or("the scheduler"),
                                          " does not know the time zone ", spec.timezone,
                                          "; install tzdata there, and restart kvagent")
                           : "the scheduler cannot read the schedule; upgrade the agents";
      return std::nullopt;
    }
    // A leader whose clock was far ahead must not silence the job.
    if (status_.next > now_ + kDay && status_.next > cron->NextAfter(now_ + kDay, *zone))
      status_.next.reset();
    if (status_.next && (now_ < *status_.next || IsStopping())) return std::nullopt;
    const std::optional<Millis> due = std::exchange(status_.next, cron->NextAfter(now_, *zone));
    if (!due || !IsActive()) return due;
    ++status_.runs.back().skipped;
    return std::nullopt;
  }

  Change Start(Millis due, bool manual) {
    const model::ApplicationSpec& application = *GoodApplication(*app_);
    const model::ServiceSpec& service = *application.services.at(id_.name);
    model::ServiceSpec spec = model::WithoutServiceSettings(service);
    spec.hostname = service.hostname;
    spec.deploy.placement = service.deploy.placement;
    spec.deploy.resources = service.deploy.resources;
    spec.healthcheck.emplace().disable = true;  // That of the image is meant for its server.
    spec.labels[model::kScheduleLabel] = id_.name;
    std::string name;
    for (; name.empty() || std::ranges::count(status_.runs, name, &JobRun::name) > 0; due += 1000) {
      name = id_.name +
             absl::FormatTime("-run-%Y%m%d-%H%M%S", absl::FromUnixMillis(due), absl::UTCTimeZone());
    }
    if (status_.runs.size() >= kRunsKept) status_.runs.erase(status_.runs.begin());
    const absl::Duration timeout = spec_.value_or(model::ScheduleSpec()).timeout;
    status_.runs.push_back({name, now_, manual, now_ + absl::ToInt64Milliseconds(timeout)});
    return {id_, status_,
            model::Job{spec, NetworksOf(spec, application), VolumesOf(spec, application)}};
  }

  const model::ClusterView& view_;
  const model::ServiceId& id_;
  const Millis now_;
  const ScheduleStatus* const stored_;
  const model::AppView* app_ = nullptr;
  std::optional<model::ScheduleSpec> spec_;
  ScheduleStatus status_;
};

std::string StatusKey(const model::ServiceId& id) {
  return model::KeyFor<ScheduleStatus>({id.name, id.app.str()});
}

}  // namespace

std::vector<Change> DecideSchedules(const model::ClusterView& view, Millis now,
                                    const FindZone& zones) {
  std::set<model::ServiceId> services;
  for (const auto& [key, status] : view.records().Of<ScheduleStatus>())
    services.insert({model::AppId(key.scope), key.name});
  for (const auto& [id, app] : view.apps()) {
    const model::ApplicationSpec* const good = GoodApplication(app);
    if (good == nullptr || std::ssize(good->services) > AppLimitsOf(view, id).services) continue;
    for (const auto& [name, spec] : good->services) {
      if (spec->schedule) services.insert({id, name});
    }
  }
  std::vector<Change> changes;
  for (const model::ServiceId& id : services) {
    if (view.unreadable().contains(StatusKey(id))) continue;
    if (auto change = Schedule(view, id, now).Decide(zones)) changes.push_back(*std::move(change));
  }
  return changes;
}

absl::StatusOr<Change> StartNow(const model::ClusterView& view, const model::ServiceId& service,
                                Millis now) {
  return Schedule(view, service, now).StartNow();
}

client::Txn TxnOf(const Change& change, const model::ClusterView& view) {
  using client::Op;
  const model::AppId& app = change.service.app;
  const std::string key = StatusKey(change.service);
  client::Txn txn;
  for (const std::string& read : {key, model::DesiredStateKey(app)}) {
    txn.If(client::Compare::ModRevision(read).Equals(view.RevisionOf(read)));
  }
  if (change.remove)
    txn.Then(Op::Delete(client::KeyRange::Key(model::JobKey({app, *change.remove}))));
  if (change.start && change.status) {
    txn.Then(Op::Put(model::JobKey({app, change.status->runs.back().name}),
                     model::ToJson(*change.start)));
  }
  txn.Then(change.status ? Op::Put(key, model::EncodeText(*change.status))
                         : Op::Delete(client::KeyRange::Key(key)));
  return txn;
}

}  // namespace keelson::jobs
