#include "kvctl/apps/container_lines.h"

#include <ostream>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/control/cluster_reader.h"

namespace keelson::kvctl {
namespace {

using control::Container;
using Events = std::vector<const char*>;

const Container* FindNamed(const std::vector<Container>& containers, const std::string& name) {
  const auto found = absl::c_find_if(containers, [&](const auto& one) { return one.name == name; });
  return found != containers.end() ? &*found : nullptr;
}

// `before` is null for a new container.
Events EventsOfStart(const Container* before, const Container& after, bool restarts) {
  Events events;
  const bool is_same = before != nullptr && before->task.container == after.task.container;
  if (before == nullptr) events = {"Created"};
  if (before != nullptr && !is_same && before->status.running) events = {"Stopped"};
  if (before != nullptr && !is_same) events.push_back("Recreated");
  if (after.allocation.stopped) return events;
  if (restarts) events.push_back("Restarting");
  events.push_back(is_same && before->status.running && !restarts ? "Running" : "Started");
  if (after.status.ready() && after.allocation.spec->healthcheck) events.push_back("Healthy");
  if (control::HasExited(after.status)) events.push_back("Exited");
  return events;
}

Events EventsOf(ContainerLines::Change change, const Container* before, const Container& after) {
  using Change = ContainerLines::Change;
  if (change == Change::kKill)
    return before != nullptr && before->status.running ? Events{"Killed"} : Events();
  if (after.allocation.is_job()) return {};
  if (change == Change::kStart || change == Change::kRestart)
    return EventsOfStart(before, after, change == Change::kRestart);
  if (change == Change::kStop) return after.status.running ? Events() : Events{"Stopped"};
  if (change == Change::kRemove || control::HasExited(after.status)) return {};
  return {change == Change::kPause ? "Paused" : "Unpaused"};
}

}  // namespace

ContainerLines::ContainerLines(const Session& session, model::AppId app)
    : session_(session), app_(std::move(app)), before_(Read()) {}

// If the store cannot be read, the command itself reports that.
std::vector<Container> ContainerLines::Read() const {
  if (!session_.invocation().is_compose()) return {};
  const auto view = control::ReadAppView(session_.context(), app_).Get();
  if (!view.ok()) return {};
  std::vector<Container> containers = control::ContainersIn(*view, app_);
  std::erase_if(containers,
                [](const auto& one) { return one.has_successor || one.task.host_is_lost; });
  return containers;
}

void ContainerLines::Print(Change change, const control::ServiceNames& services) const {
  const Invocation& invocation = session_.invocation();
  if (!invocation.is_compose() || invocation.flags().String("progress") == "quiet") return;
  const auto view = control::ReadAppView(session_.context(), app_).Get();
  if (!view.ok()) return;
  const auto print = [&invocation](const Container& container, const Events& events) {
    for (const char* const event : events)
      invocation.err() << " Container " << container.name << " " << event << "\n";
  };
  const std::vector<Container> after = control::ContainersIn(*view, app_);
  for (const Container& one : before_) {
    if (!services.contains(one.service) || FindNamed(after, one.name) != nullptr) continue;
    print(one, one.status.running ? Events{"Stopped", "Removed"} : Events{"Removed"});
  }
  for (const Container& one : after) {
    if (!services.contains(one.service) || one.has_successor || one.task.host_is_lost) continue;
    print(one, EventsOf(change, FindNamed(before_, one.name), one));
  }
  invocation.err().flush();
}

std::vector<Container> ContainerLines::WithStopHooks(const control::ServiceNames& services) const {
  const auto had_hooks = [&services](const Container& one) {
    return services.contains(one.service) && one.status.running &&
           !one.allocation.spec->pre_stop.empty();
  };
  if (absl::c_none_of(before_, had_hooks)) return {};
  std::vector<Container> containers = Read();
  std::erase_if(containers, [&](const Container& one) {
    const Container* const before = FindNamed(before_, one.name);
    return before == nullptr || !had_hooks(*before);
  });
  return containers;
}

absl::Status ContainerLines::CheckStopHooks(const control::ServiceNames& services) const {
  for (const Container& one : WithStopHooks(services)) {
    if (!one.status.pre_stop_failure) continue;
    return control::Refused(absl::FailedPreconditionError(absl::StrCat(
        one.name, " was stopped although its hook failed: ", *one.status.pre_stop_failure)));
  }
  return absl::OkStatus();
}

}  // namespace keelson::kvctl
