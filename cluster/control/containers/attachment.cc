#include "cluster/control/containers/attachment.h"

#include <mutex>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/time/time.h"
#include "base/await.h"
#include "cluster/control/containers/logs.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/control/waits/task_reporter.h"

namespace keelson::control {

// Shared with the threads of the streams.
struct Attachment::Output {
  std::mutex mutex;  // guards the rest, and is held while a callback runs
  std::function<void(const Container&, const api::LogEntry&)> on_line;  // null after the end
  std::map<ContainerKey, std::string> last_times;                       // of the last line
};

Attachment::Attachment(const Context& context, AttachmentOptions options)
    : context_(context), options_(std::move(options)), output_(std::make_shared<Output>()) {
  output_->on_line = options_.on_line;
}

Attachment::~Attachment() {
  const std::lock_guard lock(output_->mutex);
  output_->on_line = nullptr;
}

// The times of the lines are compared, so the clock of the user's machine plays no part.
Future<Done> Attachment::SkipEarlierOutput() {
  constexpr api::LogOptions kLastLine{.tail = 1};
  KEELSON_AWAIT_VALUE(view, ReadAppView(context_, options_.app));
  const std::vector<TaskLocation> tasks = LocateTasks(view, options_.app);
  KEELSON_AWAIT_VALUE(logs, ReadLogs(context_, tasks, kLastLine));
  const std::lock_guard lock(output_->mutex);
  for (const LogLine& line : logs.lines) {
    output_->last_times[KeyOf(tasks[line.task])] = line.entry.time;
  }
  co_return Done();
}

// A stream ends when its container exits, so each later state of the container needs a new one.
bool Attachment::FollowOutput(const Container& container, Followed* followed) {
  if (!options_.logged.contains(container.service)) return true;
  if (followed->stream && !followed->stream->IsReady()) return false;
  const model::TaskStatus& now = container.status;
  const model::TaskStatus& then = followed->status;
  if (followed->stream && now.running == then.running && now.phase == then.phase &&
      now.restarts == then.restarts) {
    return true;
  }
  std::string after;
  {
    const std::lock_guard lock(output_->mutex);
    after = output_->last_times[KeyOf(container.task)];
  }
  api::LogOptions options{.follow = true};
  absl::Time since;
  if (absl::ParseTime(absl::RFC3339_full, after, &since, nullptr)) {
    options.since = absl::ToUnixSeconds(since);
  }
  const auto pass_on = [output = output_, container, after](const api::LogEntry& line) {
    const std::lock_guard lock(output->mutex);
    if (!output->on_line || line.time <= after) return output->on_line != nullptr;
    std::string& last = output->last_times[KeyOf(container.task)];
    last = std::max(last, line.time);
    output->on_line(container, line);
    return true;
  };
  followed->stream =
      (*context_.agents)->ReadLog(container.task.host, container.task.container, options, pass_on);
  followed->status = now;
  return false;
}

void Attachment::ReportExit(const Container& container) {
  using Abort = AttachmentOptions::Abort;
  exit_codes_.try_emplace(container.service, container.status.exit_code);
  if (!options_.monitored.contains(container.service)) return;
  const bool aborts = options_.abort == Abort::kOnExit ||
                      (options_.abort == Abort::kOnFailure && container.status.exit_code != 0);
  if (aborts && !abort_code_) abort_code_ = container.status.exit_code;
  const std::lock_guard lock(output_->mutex);
  if (options_.on_exit) options_.on_exit(container);
}

bool Attachment::Poll(const model::ClusterView& view) {
  constexpr int kMaxPollsForOutput = 300;  // The host may have died after the exit.
  bool busy = false;
  has_unreported_exit_ = false;
  for (const Container& container : ContainersIn(view, options_.app)) {
    if (container.allocation.is_job() || !options_.started.contains(container.service)) continue;
    const model::TaskStatus& status = container.status;
    const bool counts = options_.monitored.contains(container.service);
    const bool exited = HasExited(status);
    if (container.task.host_is_lost) {
      busy |= counts && !exited && !container.allocation.stopped;
      continue;
    }
    const auto [entry, is_new] = followed_.try_emplace(KeyOf(container.task));
    Followed& followed = entry->second;
    const int64_t restarts = std::exchange(followed.restarts, status.restarts);
    // A container that was stopped before the deployment has not run yet.
    followed.has_run |= status.running || (exited && status.phase != model::Phase::kStopped) ||
                        (!exited && status.restarts > restarts && !is_new);
    if (!followed.has_run) {
      busy |= counts && !container.allocation.stopped;
      continue;
    }
    const bool complete = FollowOutput(container, &followed);
    if (!exited) {
      if (!is_new && status.restarts > restarts) ReportExit(container);
      followed.exit_is_reported = false;
      followed.polls_since_exit = 0;
      busy |= counts && (status.running || !container.allocation.stopped);
    } else if (!complete && ++followed.polls_since_exit < kMaxPollsForOutput) {
      busy = has_unreported_exit_ = true;
    } else if (!std::exchange(followed.exit_is_reported, true)) {
      ReportExit(container);
    }
  }
  return busy;
}

// A later change of a service that has started is no error: its new containers are followed, too.
absl::StatusOr<bool> Attachment::HaveAllStarted(const model::ClusterView& view,
                                                const Rollout& rollout) {
  for (const std::string& service : options_.started) {
    if (running_.contains(service)) continue;
    auto started = HasReached(view, rollout, service, model::Dependency::Condition::kStarted);
    if (!started.ok() && !absl::IsAborted(started.status())) return started;
    if (started.value_or(true)) running_.insert(service);
  }
  return running_.size() == options_.started.size();
}

Future<Done> Attachment::Follow(Rollout rollout) {
  if (!context_.agents.ok()) co_return context_.agents.status();
  TaskReporter reporter(context_, options_.app);
  const auto ended = [&](const model::ClusterView& view) -> absl::StatusOr<GoalState> {
    if (DesiredRelease(view, options_.app) == nullptr) return Reached();
    if (running_.size() < options_.started.size()) {
      const std::lock_guard lock(output_->mutex);
      reporter.Report(view);
    }
    if (!HasBegun(view, rollout)) return UnderWay();
    const bool busy = Poll(view);
    if (abort_code_) return Reached();
    const auto started = HaveAllStarted(view, rollout);
    // The output of a container that has just failed explains the failure.
    if (!started.ok() && !has_unreported_exit_) return started.status();
    return ReachedIf(started.value_or(false) && !busy && !IsReplacing(view));
  };
  ClusterWatch watch(context_, options_.app);
  KEELSON_AWAIT_OK(watch.WaitFor(ended, {.may_begin_without_quorum = true}));
  co_return Done();
}

bool Attachment::IsReplacing(const model::ClusterView& view) const {
  const auto is_monitored = [this](const std::string& name) {
    return options_.monitored.contains(name);
  };
  return absl::c_any_of(FindRolloutStatus(view, options_.app)->waiting,
                        [&](const auto& waiting) { return is_monitored(waiting.service); }) ||
         absl::c_any_of(view.TasksOf(options_.app), [&](const auto* entry) {
           const model::Task& task = entry->second;
           return task.allocation && !task.allocation->stopped &&
                  is_monitored(task.allocation->service()) &&
                  (!task.status || (task.status->container.empty() && !HasExited(*task.status)));
         });
}

Future<Done> Attachment::Drain() {
  const auto idle = [this](const model::ClusterView& view) { return ReachedIf(!Poll(view)); };
  ClusterWatch watch(context_, options_.app);
  KEELSON_AWAIT_OK(watch.WaitFor(idle));
  co_return Done();
}

std::optional<int64_t> Attachment::ExitCodeOf(const std::string& service) const {
  const auto found = exit_codes_.find(service);
  return found != exit_codes_.end() ? std::optional(found->second) : std::nullopt;
}

}  // namespace keelson::control
