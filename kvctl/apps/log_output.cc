#include "kvctl/apps/log_output.h"

#include <algorithm>
#include <map>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "cluster/control/logs.h"
#include "kvctl/apps/display.h"
#include "kvctl/apps/remote_terminal.h"

namespace keelson::kvctl {
namespace {

using control::TaskLocation;

// A slot may have had several containers, so the name of a removed one includes its id.
std::string LogName(const TaskLocation& task) {
  constexpr size_t kIdLength = 6;
  std::string name = TaskName(task.slot, task.host.name);
  if (task.removed) absl::StrAppend(&name, " (removed ", task.container.substr(0, kIdLength), ")");
  return name;
}

// One thread at a time may use it.
class LogPrinter {
 public:
  // The prefixes are as wide as the longest name among `tasks`.
  LogPrinter(const Invocation& invocation, const LogStyle& style,
             const std::vector<TaskLocation>& tasks)
      : out_(invocation.out()), style_(style), colour_(invocation.out_is_terminal()) {
    for (const TaskLocation& task : tasks) {
      width_ = std::max(width_, LogName(task).size());
    }
  }

  void Print(const TaskLocation& task, const api::LogEntry& entry) {
    if (style_.prefix) PrintPrefix(LogName(task));
    if (style_.timestamps) out_ << entry.time << " ";
    out_ << entry.text << "\n";
  }

 private:
  void PrintPrefix(const std::string& name) {
    constexpr int kColours = 6;
    const int next = 31 + static_cast<int>(colours_.size()) % kColours;
    if (colour_) out_ << "\x1b[" << colours_.try_emplace(name, next).first->second << "m";
    out_ << name << std::string(width_ - std::min(width_, name.size()), ' ') << " | ";
    if (colour_) out_ << "\x1b[0m";
  }

  std::ostream& out_;
  const LogStyle style_;
  const bool colour_;
  size_t width_ = 0;
  std::map<std::string, int> colours_;
};

ExitCode PrintMerged(const Session& session, const std::vector<TaskLocation>& tasks,
                     const api::LogOptions& options, const LogStyle& style) {
  const Invocation& invocation = session.invocation();
  const auto logs = control::ReadLogs(session.context(), tasks, options).Get();
  if (!logs.ok()) return invocation.Report(logs.status());
  for (const auto& [index, cause] : logs->missing) {
    const TaskLocation& task = tasks[index];
    // The host keeps no empty log.
    if (task.removed && absl::IsNotFound(cause)) continue;
    invocation.err() << LogName(task) << " on " << task.host.name
                     << ": its log is missing: " << cause.message() << "\n";
  }
  LogPrinter printer(invocation, style, tasks);
  for (const control::LogLine& line : logs->lines) printer.Print(tasks[line.task], line.entry);
  return kOk;
}

}  // namespace

ExitCode ShowLogs(Session& session, const model::AppId& app,
                  const std::vector<std::string>& services, const api::LogOptions& options,
                  const LogStyle& style) {
  const Invocation& invocation = session.invocation();
  const auto tasks = control::FindLogSources(session.context(), app, services).Get();
  if (!tasks.ok()) return invocation.Report(tasks.status());
  if (options.follow) {
    LogPrinter printer(invocation, style, *tasks);
    const auto print = [&](const TaskLocation& task, const api::LogEntry& entry) {
      printer.Print(task, entry);
      invocation.out().flush();
    };
    const auto ended = session.WaitInterruptibly(
        control::FollowLogs(session.context(), app, services, options, print));
    if (ended) return invocation.Report(ended->status());
    // The streams from the agents cannot be cancelled, and they use the session.
    EndProcess(invocation, kOk);
  }
  return PrintMerged(session, *tasks, options, style);
}

ExitCode ShowPreviousLogs(Session& session, const model::AppId& app,
                          const std::vector<std::string>& services, const api::LogOptions& options,
                          const LogStyle& style) {
  const Invocation& invocation = session.invocation();
  const auto removed = control::FindPreviousLogSources(session.context(), app, services).Get();
  if (!removed.ok()) return invocation.Report(removed.status());
  for (const auto& [host, cause] : removed->silent_hosts) {
    invocation.err() << "the logs on " << host << " are missing: " << cause.message() << "\n";
  }
  std::vector<TaskLocation> tasks;
  for (const auto& container : removed->containers) tasks.push_back(container.task);
  if (tasks.empty()) invocation.err() << "No log of a removed container was found.\n";
  return PrintMerged(session, tasks, options, style);
}

}  // namespace keelson::kvctl
