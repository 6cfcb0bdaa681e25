#include "kvctl/apps/log_output.h"

#include <algorithm>
#include <map>
#include <ostream>

#include "cluster/control/logs.h"
#include "kvctl/apps/display.h"
#include "kvctl/apps/remote_terminal.h"

namespace keelson::kvctl {
namespace {

using control::TaskLocation;

// One thread at a time may use it.
class LogPrinter {
 public:
  // The prefixes are as wide as the longest name among `tasks`.
  LogPrinter(const Invocation& invocation, const LogStyle& style,
             const std::vector<TaskLocation>& tasks)
      : out_(invocation.out()), style_(style), colour_(invocation.out_is_terminal()) {
    for (const TaskLocation& task : tasks) {
      width_ = std::max(width_, TaskName(task.slot, task.host.name).size());
    }
  }

  void Print(const TaskLocation& task, const api::LogEntry& entry) {
    if (style_.prefix) PrintPrefix(TaskName(task.slot, task.host.name));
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

}  // namespace

ExitCode ShowLogs(Session& session, const model::AppId& app,
                  const std::vector<std::string>& services, const api::LogOptions& options,
                  const LogStyle& style) {
  const Invocation& invocation = session.invocation();
  const auto tasks = control::FindLogSources(session.context(), app, services).Get();
  if (!tasks.ok()) return invocation.Report(tasks.status());
  LogPrinter printer(invocation, style, *tasks);
  if (options.follow) {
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
  const auto logs = control::ReadLogs(session.context(), *tasks, options).Get();
  if (!logs.ok()) return invocation.Report(logs.status());
  for (const auto& [index, cause] : logs->missing) {
    const TaskLocation& task = (*tasks)[index];
    invocation.err() << TaskName(task.slot, task.host.name) << " on " << task.host.name
                     << ": its log is missing: " << cause.message() << "\n";
  }
  for (const control::LogLine& line : logs->lines) printer.Print((*tasks)[line.task], line.entry);
  return kOk;
}

}  // namespace keelson::kvctl
