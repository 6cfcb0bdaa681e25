// FollowLogs of logs.h. A stream ends when its container exits or its agent restarts, so a log is a
// sequence of streams, of which each resumes after the last line of the previous one.
#include <algorithm>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/control/containers/logs.h"
#include "cluster/control/routes/proxies.h"
#include "cluster/control/waits/cluster_watch.h"

namespace keelson::control {
namespace {

// Passes lines on until it is closed. The streams that share it may outlive FollowLogs.
class LogSink {
 public:
  LogSink(LogCallback on_line, MissingLogCallback on_missing)
      : on_line_(std::move(on_line)), on_missing_(std::move(on_missing)) {}

  bool Write(const TaskLocation& task, const api::LogEntry& entry) {
    const std::lock_guard lock(mutex_);
    std::string& last = last_times_[{task.host.name, task.container}];
    last = std::max(last, entry.time);
    if (on_line_) on_line_(task, entry);
    return on_line_ != nullptr;
  }
  void ReportMissing(const TaskLocation& task, const absl::Status& cause) {
    const std::lock_guard lock(mutex_);
    on_missing_(task, cause);
  }
  std::optional<std::string> LastTimeOf(const TaskLocation& task) {
    const std::lock_guard lock(mutex_);
    const auto found = last_times_.find({task.host.name, task.container});
    return found != last_times_.end() ? std::optional(found->second) : std::nullopt;
  }
  void Close() {
    const std::lock_guard lock(mutex_);
    on_line_ = nullptr;
  }

 private:
  std::mutex mutex_;  // guards the rest, and is held while a callback runs
  LogCallback on_line_;
  const MissingLogCallback on_missing_;
  // By host and container. The times sort as text.
  std::map<std::pair<std::string, std::string>, std::string> last_times_;
};

class FollowedLog {
 public:
  FollowedLog(std::shared_ptr<LogSink> sink, const api::LogOptions& options)
      : sink_(std::move(sink)), options_(options) {}

  // Opens a stream if there is none and the container may have new lines.
  void Poll(Agents& agents, const TaskLocation& task, const model::TaskStatus& status) {
    if (task.host_is_lost) return NoteResult(task, absl::UnavailableError("the host is lost"));
    if (stream_ && !stream_->IsReady()) return;
    if (stream_) NoteResult(task, std::exchange(stream_, std::nullopt)->Get().status());
    const bool has_changed = !opened_for_ || opened_for_->since != status.since ||
                             opened_for_->restarts != status.restarts;
    if (has_changed || absl::IsUnavailable(result_) || (result_.ok() && status.running)) {
      opened_for_ = status;
      Open(agents, task);
    }
  }

 private:
  void NoteResult(const TaskLocation& task, const absl::Status& result) {
    const bool has_resumed = sink_->LastTimeOf(task) != last_time_at_failure_;
    if (result.ok()) {
      options_.tail = 0;
    } else if (!absl::IsNotFound(result) && (result_.ok() || has_resumed)) {
      last_time_at_failure_ = sink_->LastTimeOf(task);
      sink_->ReportMissing(task, result);
    }
    result_ = result;
  }

  void Open(Agents& agents, const TaskLocation& task) {
    const std::optional<std::string> after = sink_->LastTimeOf(task);
    if (after) options_.tail = 0;
    absl::Time since;
    if (after && absl::ParseTime(absl::RFC3339_full, *after, &since, nullptr))
      options_.since = absl::ToUnixSeconds(since);
    const auto write = [sink = sink_, task, after](const api::LogEntry& line) {
      return line.time <= after || sink->Write(task, line);
    };
    stream_ = agents.ReadLog(task.host, task.container, options_, write);
  }

  const std::shared_ptr<LogSink> sink_;
  api::LogOptions options_;
  std::optional<Future<Done>> stream_;
  std::optional<model::TaskStatus> opened_for_;  // the status when the last stream was opened
  absl::Status result_;                          // of the last stream
  std::optional<std::string> last_time_at_failure_;
};

// A source without a container is a proxy, whose log can always get new lines.
model::TaskStatus StatusOfSource(const model::ClusterView& view, const TaskLocation& task) {
  if (task.container.empty()) return {.running = true};
  const auto& status = view.tasks().at({task.host.name, task.allocation}).status;
  KEELSON_CHECK(status.has_value(), "a located task has a status");
  return *status;
}

}  // namespace

Future<Done> FollowLogs(const Context& context, AppId app, std::vector<std::string> services,
                        api::LogOptions options, LogCallback on_line,
                        MissingLogCallback on_missing) {
  if (!context.agents.ok()) co_return context.agents.status();
  const auto sink = std::make_shared<LogSink>(std::move(on_line), std::move(on_missing));
  std::map<std::pair<std::string, std::string>, FollowedLog> logs;  // by host and container
  ClusterWatch watch(context, app);
  options.follow = true;
  while (true) {
    KEELSON_AWAIT_RESULT(refreshed, watch.Refresh());
    // Open streams do not need the store, so they outlast its failure.
    if (!refreshed.ok() && logs.empty()) co_return refreshed.status();
    if (refreshed.ok()) {
      const auto sources = options.access ? LocateAccessLogs(watch.view(), app)
                                          : LocateTasks(watch.view(), app, services);
      if (!sources.ok()) {
        sink->Close();
        co_return sources.status();
      }
      for (const TaskLocation& task : *sources) {
        FollowedLog& log =
            logs.try_emplace({task.host.name, task.container}, sink, options).first->second;
        log.Poll(**context.agents, task, StatusOfSource(watch.view(), task));
      }
      options.tail = 0;  // a container that starts later is shown from its first line
    }
    KEELSON_AWAIT_RESULT(slept, context.Sleep(absl::Milliseconds(250)));
    if (slept.ok()) continue;
    sink->Close();
    co_return slept;
  }
}

}  // namespace keelson::control
