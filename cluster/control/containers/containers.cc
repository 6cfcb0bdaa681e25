#include "cluster/control/containers/containers.h"

#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/images/image_tags.h"
#include "cluster/model/public_address.h"

namespace keelson::control {
namespace {

void MarkUnreachable(absl::Status cause, Container* container) {
  container->report.state = kUnknownState;
  container->report.status = absl::StrCat("Unknown (", cause.message(), ")");
  container->unreachable = Refused(std::move(cause));
}

api::ContainerReport ReportFromStore(const model::TaskStatus& status) {
  api::ContainerReport report{.id = status.container,
                              .state = "running",
                              .status = "Up",
                              .created = status.since / 1000,
                              .image = {.id = status.image}};
  if (status.running) return report;
  if (status.phase == model::Phase::kPreparing || status.phase == model::Phase::kStarting) {
    report.state = status.restarts > 0 ? "restarting" : "created";
    report.status = status.restarts > 0 ? "Restarting" : "Created";
    return report;
  }
  report.state = "exited";
  report.exit_code = status.exit_code;
  report.status = absl::StrCat("Exited (", status.exit_code, ")");
  return report;
}

Container DescribeTask(const model::ClusterView& view, const TaskLocation& location) {
  const model::Task& task = view.tasks().at({location.host.name, location.allocation});
  const model::Allocation& allocation = *task.allocation;
  const std::string& address = location.host.address;
  Container container{.task = location,
                      .name = allocation.spec->container_name,
                      .service = allocation.service(),
                      .allocation = allocation,
                      .status = *task.status,
                      .host_address = address.substr(0, address.rfind(':')),
                      .report = ReportFromStore(*task.status)};
  if (const auto host = view.hosts().find(location.host.name); host != view.hosts().end()) {
    container.host_address =
        model::PublicAddressOf(host->second.settings).value_or(container.host_address);
  }
  if (container.name.empty()) {
    const char* const separator = NameSeparatorOf(*allocation.spec);
    container.name = absl::StrCat(allocation.app().str(), separator, allocation.service());
    const std::string replica =
        location.slot.is_global() ? location.host.name : absl::StrCat(location.slot.number);
    if (!allocation.is_job()) absl::StrAppend(&container.name, separator, replica);
  }
  // The record of a job has its service only as the first part of its name.
  if (allocation.is_job()) {
    container.service = container.service.substr(0, container.service.rfind("-run-"));
  }
  if (location.host_is_lost) {
    MarkUnreachable(absl::UnavailableError(absl::StrCat(location.host.name, " is lost")),
                    &container);
  }
  return container;
}

bool IsSuccessor(const TaskLocation& later, const TaskLocation& task) {
  return later.slot == task.slot && (!task.slot.is_global() || later.host.name == task.host.name) &&
         later.allocation.revision() > task.allocation.revision();
}

void ApplyReports(const std::string& host,
                  const absl::StatusOr<std::vector<api::ContainerReport>>& reports,
                  std::vector<Container>* containers) {
  if (absl::IsUnimplemented(reports.status())) return;
  std::vector<Container> kept;
  for (Container& container : *containers) {
    if (container.task.host.name == host && !reports.ok()) {
      MarkUnreachable(reports.status(), &container);
    } else if (container.task.host.name == host) {
      const auto found = absl::c_find_if(
          *reports, [&](const auto& report) { return report.id == container.task.container; });
      if (found == reports->end()) continue;  // It was removed a moment ago.
      container.report = *found;
    }
    kept.push_back(std::move(container));
  }
  *containers = std::move(kept);
}

// Makes the calls at the same time. `call` gets the agents and one container.
template <typename Call>
Future<Done> CallForEach(const Context& context, std::vector<Container> containers, Call call) {
  const auto agents = ContainerAgentsOf(context);
  if (!agents.ok()) co_return agents.status();
  absl::StatusOr<Done> result = Done();
  std::vector<Future<Done>> calls;
  for (const Container& container : containers) {
    if (container.unreachable.ok()) {
      calls.push_back(call(**agents, container.task));
    } else {
      result = container.unreachable;
    }
  }
  bool may_have_acted = false;
  for (Future<Done>& pending : calls) {
    const auto done = co_await std::move(pending);
    may_have_acted |= client::OutcomeOf(done.status()) != client::Outcome::kFailed;
    const bool has_exited = absl::IsAlreadyExists(done.status()) || absl::IsNotFound(done.status());
    if (!done.ok() && !has_exited) result = done;
  }
  // A retry would send a second signal to the containers that were reached.
  if (may_have_acted && absl::IsUnavailable(result.status())) {
    co_return absl::UnavailableError(
        std::string(result.status().message()) +
        "; the command may have reached some containers, so check `kvctl ps` before you repeat it");
  }
  co_return result;
}

}  // namespace

absl::StatusOr<ContainerAgents*> ContainerAgentsOf(const Context& context) {
  if (!context.agents.ok()) return context.agents.status();
  KEELSON_CHECK(context.containers != nullptr, "a context with agents reaches their containers");
  return context.containers;
}

std::vector<Container> ContainersIn(const model::ClusterView& view, const AppId& app,
                                    const std::vector<std::string>& services) {
  std::vector<Container> containers;
  const std::vector<TaskLocation> tasks = LocateTasks(view, app);
  for (const TaskLocation& location : tasks) {
    Container container = DescribeTask(view, location);
    container.has_successor =
        absl::c_any_of(tasks, [&](const auto& other) { return IsSuccessor(other, location); });
    if (container.has_successor) {
      constexpr size_t kShortId = 12;
      if (container.report.state == "exited") continue;
      container.name = absl::StrCat(location.container.substr(0, kShortId), "_", container.name);
    }
    if (services.empty() || absl::c_linear_search(services, container.service) ||
        absl::c_linear_search(services, container.allocation.service())) {
      containers.push_back(std::move(container));
    }
  }
  absl::c_stable_sort(containers, [](const Container& a, const Container& b) {
    return std::tie(a.has_successor, a.name) < std::tie(b.has_successor, b.name);
  });
  return containers;
}

Future<std::vector<Container>> ListContainers(const Context& context, AppId app,
                                              std::vector<std::string> services) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  std::vector<Container> containers = ContainersIn(view, app, services);
  const auto agents = ContainerAgentsOf(context);
  if (!agents.ok()) co_return std::move(containers);
  std::map<std::string, Future<std::vector<api::ContainerReport>>> calls;
  for (const Container& container : containers) {
    const api::HostAddress& host = container.task.host;
    if (container.task.host_is_lost || calls.contains(host.name)) continue;
    calls.emplace(host.name, (*agents)->List(host, app));
  }
  for (auto& call : calls) {
    const auto reports = co_await std::move(call.second);
    ApplyReports(call.first, reports, &containers);
  }
  co_return std::move(containers);
}

std::vector<api::PortBinding> BindingsOf(const Container& container) {
  std::set<api::PortBinding> bindings;
  if (!container.IsActive()) return {};
  std::set<model::PortId> proxied;
  for (const model::PortSpec& port : container.allocation.spec->ports) {
    const auto published = model::PublishedOf(port);
    if (!published || model::IsHostPort(port)) continue;
    proxied.insert(model::TargetOf(port));
    bindings.insert({port.target, port.protocol, port.host_ip.empty() ? "0.0.0.0" : port.host_ip,
                     published->number});
  }
  for (const api::PortBinding& binding : container.report.bindings) {
    const model::PortId target{binding.target, binding.protocol};
    const auto internal = container.status.host_ports.find(target);
    // Such a port leads from the cluster's network to the container, and is not for clients.
    const bool is_internal =
        internal != container.status.host_ports.end() && internal->second == binding.published;
    if (!is_internal && (binding.published != 0 || !proxied.contains(target))) {
      bindings.insert(binding);
    }
  }
  return {bindings.begin(), bindings.end()};
}

Future<Done> SignalContainers(const Context& context, std::vector<Container> containers,
                              std::string signal) {
  return CallForEach(
      context, std::move(containers),
      [signal = std::move(signal)](ContainerAgents& agents, const TaskLocation& task) {
        return agents.Signal(task.host, task.container, signal);
      });
}

Future<Done> SetContainersPaused(const Context& context, std::vector<Container> containers,
                                 bool paused) {
  return CallForEach(context, std::move(containers),
                     [paused](ContainerAgents& agents, const TaskLocation& task) {
                       return agents.SetPaused(task.host, task.container, paused);
                     });
}

Future<api::ProcessTable> ListProcesses(const Context& context, const Container& container) {
  const auto agents = ContainerAgentsOf(context);
  if (!agents.ok()) co_return agents.status();
  if (!container.unreachable.ok()) co_return container.unreachable;
  KEELSON_AWAIT_RESULT(table,
                       (*agents)->ListProcesses(container.task.host, container.task.container));
  co_return table;
}

Future<std::vector<std::string>> RemoveImages(const Context& context, AppId app,
                                              std::vector<std::string> names) {
  const auto agents = ContainerAgentsOf(context);
  if (!agents.ok()) co_return agents.status();
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  const std::vector<api::HostAddress> hosts = LiveAgents(view);
  std::vector<std::string> in_use;
  for (const std::string& name : names) {
    std::vector<Future<Done>> calls;
    calls.reserve(hosts.size());
    for (const api::HostAddress& host : hosts) calls.push_back((*agents)->RemoveImage(host, name));
    absl::Status failure;
    for (Future<Done>& call : calls) {
      const auto removed = co_await std::move(call);
      if (absl::IsAlreadyExists(removed.status())) {
        if (!absl::c_linear_search(in_use, name)) in_use.push_back(name);
      } else if (!absl::IsNotFound(removed.status())) {
        failure.Update(removed.status());
      }
    }
    if (!failure.ok()) co_return failure;
    KEELSON_AWAIT_OK(RemoveImageTag(context, app, name));
  }
  co_return std::move(in_use);
}

}  // namespace keelson::control
