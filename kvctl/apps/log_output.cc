#include "kvctl/apps/log_output.h"

#include <algorithm>
#include <ostream>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cluster/control/containers/logs.h"
#include "cluster/control/routes/proxies.h"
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

void ReportMissingLog(const Invocation& invocation, const TaskLocation& task,
                      const absl::Status& cause) {
  const bool names_host = task.container.empty();
  invocation.err() << LogName(task) << (names_host ? "" : " on " + task.host.name)
                   << ": its log is missing: " << cause.message() << "\n";
}

ExitCode PrintMerged(const Session& session, std::vector<TaskLocation> tasks,
                     const api::LogOptions& options, const LogStyle& style) {
  const Invocation& invocation = session.invocation();
  std::erase_if(tasks, [&style](const TaskLocation& task) { return !style.Selects(task); });
  KVCTL_TRY_VALUE(invocation, logs, control::ReadLogs(session.context(), tasks, options).Get());
  for (const auto& [index, cause] : logs.missing) {
    const TaskLocation& task = tasks[index];
    // The host keeps no empty log.
    if (!task.removed || !absl::IsNotFound(cause)) ReportMissingLog(invocation, task, cause);
  }
  LogPrinter printer(invocation, style);
  for (const TaskLocation& task : tasks) printer.Reserve(task);
  for (const control::LogLine& line : logs.lines)
    printer.Print(tasks[line.task], line.entry, invocation.out());
  return logs.IsComplete() ? kOk : kFailed;
}

}  // namespace

LogStyle LogStyleOf(const Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  const std::string ansi = flags.Has("ansi") ? flags.String("ansi") : "";
  const bool suits_output =
      invocation.out_is_terminal() && !invocation.environment().variables.contains("NO_COLOR");
  const bool is_refused = ansi == "never" || flags.IsOn("no-ansi") || flags.IsOn("no-color");
  return {.timestamps = flags.IsOn("timestamps"),
          .prefix = !flags.IsOn("no-log-prefix"),
          .colour = !is_refused && (suits_output || ansi == "always")};
}

std::string LogPrinter::NameOf(const TaskLocation& task) const {
  if (!is_compose_ || task.removed) return LogName(task);
  return absl::StrCat(task.slot.service.name, "-",
                      task.slot.is_global() ? task.host.name : absl::StrCat(task.slot.number));
}

void LogPrinter::Reserve(const TaskLocation& task) {
  width_ = std::max(width_, NameOf(task).size() + (is_compose_ ? 1 : 0));
}

void LogPrinter::Print(const TaskLocation& task, const api::LogEntry& entry, std::ostream& out) {
  if (!style_.Selects(task)) return;
  absl::Time time;
  if (style_.until && absl::ParseTime(absl::RFC3339_full, entry.time, &time, nullptr) &&
      time > *style_.until) {
    return;
  }
  if (style_.prefix) PrintPrefix(NameOf(task), out);
  if (style_.timestamps) out << entry.time << " ";
  out << entry.text << "\n";
}

void LogPrinter::PrintPrefix(const std::string& name, std::ostream& out) {
  constexpr int kColours = 6;
  const int next = 31 + static_cast<int>(colours_.size()) % kColours;
  if (style_.colour) out << "\x1b[" << colours_.try_emplace(name, next).first->second << "m";
  out << name << std::string(width_ - std::min(width_, name.size()), ' ') << " | ";
  if (style_.colour) out << "\x1b[0m";
}

ExitCode ShowLogs(Session& session, const model::AppId& app,
                  const std::vector<std::string>& services, const api::LogOptions& options,
                  const LogStyle& style) {
  const Invocation& invocation = session.invocation();
  const auto find = options.access ? control::FindAccessLogs : control::FindLogSources;
  // Docker Compose also follows services that have no container yet, but no jobs.
  const bool awaits = invocation.is_compose() && options.follow;
  const auto is_followed = [&](const TaskLocation& task) {
    const std::string& name = task.slot.service.name;
    if (!awaits) return true;
    return services.empty() ? !absl::StrContains(name, "-run-")
                            : absl::c_linear_search(services, name);
  };
  KVCTL_TRY_VALUE(
      invocation, tasks,
      find(session.context(), app, awaits ? std::vector<std::string>() : services).Get());
  if (options.follow) {
    LogPrinter printer(invocation, style);
    for (const TaskLocation& task : tasks) {
      if (is_followed(task)) printer.Reserve(task);
    }
    const auto print = [&](const TaskLocation& task, const api::LogEntry& entry) {
      if (is_followed(task)) printer.Print(task, entry, invocation.out());
      invocation.out().flush();
    };
    const auto report = [&](const TaskLocation& task, const absl::Status& cause) {
      if (style.Selects(task)) ReportMissingLog(invocation, task, cause);
    };
    const auto ended = session.WaitInterruptibly(
        control::FollowLogs(session.context(), app, services, options, print, report));
    if (ended && !options.access) return invocation.Report(ended->status());
    if (ended) EndProcess(invocation, invocation.Report(ended->status()));
    // The streams from the agents cannot be cancelled, and they use the session.
    EndProcess(invocation, invocation.is_compose() ? kComposeInterrupted : kOk);
  }
  return PrintMerged(session, tasks, options, style);
}

ExitCode ShowPreviousLogs(Session& session, const model::AppId& app,
                          const std::vector<std::string>& services, const api::LogOptions& options,
                          const LogStyle& style) {
  const Invocation& invocation = session.invocation();
  KVCTL_TRY_VALUE(invocation, removed,
                  control::FindPreviousLogSources(session.context(), app, services).Get());
  for (const auto& [host, cause] : removed.silent_hosts) {
    invocation.err() << "the logs on " << host << " are missing: " << cause.message() << "\n";
  }
  std::vector<TaskLocation> tasks;
  tasks.reserve(removed.containers.size());
  for (const auto& container : removed.containers) tasks.push_back(container.task);
  if (tasks.empty()) invocation.err() << "No log of a removed container was found.\n";
  const ExitCode code = PrintMerged(session, tasks, options, style);
  return code == kOk && !removed.silent_hosts.empty() ? kFailed : code;
}

}  // namespace keelson::kvctl
