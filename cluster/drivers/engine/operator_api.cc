#include "cluster/drivers/engine/operator_api.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cluster/drivers/engine/container.h"
#include "cluster/drivers/engine/frames.h"
#include "cluster/model/ids.h"

namespace keelson::engine {
namespace {

constexpr absl::Duration kCountersTimeout = absl::Seconds(5);

std::string PathOfContainer(const std::string& container, const char* action) {
  return absl::StrCat("/containers/", container, "/", action);
}

ContainerReport ReadListedContainer(const JsonValue& item) {
  ContainerReport report{.id = item.TextOf("Id"),
                         .state = item.TextOf("State"),
                         .status = item.TextOf("Status"),
                         .command = item.TextOf("Command"),
                         .created = item.IntOf("Created"),
                         .labels = ReadLabels(Field(item, "Labels")),
                         .image = {.id = item.TextOf("ImageID")}};
  for (const JsonValue& mount : item.ItemsOf("Mounts")) {
    const bool is_volume = mount.TextOf("Type") == "volume";
    report.mounts.push_back(mount.TextOf(is_volume ? "Name" : "Source"));
    if (is_volume) ++report.volumes;
  }
  for (const JsonValue& port : item.ItemsOf("Ports")) {
    report.bindings.push_back({port.IntOf("PrivatePort"), port.TextOf("Type"), port.TextOf("IP"),
                               port.IntOf("PublicPort")});
  }
  return report;
}

// The list lacks the health and the exit code.
Operation<ContainerReport> CompleteReport(ContainerReport listed) {
  Request request{.path = PathOfContainer(listed.id, "json")};
  return Query(std::move(request), [listed = std::move(listed)](const JsonValue& inspected) {
    const JsonValue& state = Field(inspected, "State");
    ContainerReport report = listed;
    report.state = state.TextOf("Status");
    if (report.state == "running") report.health = Field(state, "Health").TextOf("Status");
    if (!state.BoolOf("Running")) report.exit_code = state.IntOf("ExitCode");
    return report;
  });
}

Operation<ImageReport> ReportImage(const std::string& id) {
  return Query({.path = absl::StrCat("/images/", id, "/json")}, [](const JsonValue& image) {
    return ImageReport{
        .id = image.TextOf("Id"),
        .platform = absl::StrCat(image.TextOf("Os"), "/", image.TextOf("Architecture")),
        .size = image.IntOf("Size"),
        .created = image.TextOf("Created")};
  });
}

// The container's share of the time of all CPUs between the two samples.
double CpusBetween(const JsonValue& before, const JsonValue& after) {
  const auto used = [](const JsonValue& sample) {
    return Field(sample, "cpu_usage").NumberOf("total_usage");
  };
  const double elapsed = after.NumberOf("system_cpu_usage") - before.NumberOf("system_cpu_usage");
  if (elapsed <= 0 || used(after) < used(before)) return 0;
  return (used(after) - used(before)) / elapsed * after.NumberOf("online_cpus");
}

ContainerUsage ReadUsage(const JsonValue& stats) {
  const JsonValue& memory = Field(stats, "memory_stats");
  const JsonValue& kinds = Field(memory, "stats");
  // The first name is that of version 1 of control groups.
  const int64_t files = kinds.IntOf("total_inactive_file", kinds.IntOf("inactive_file"));
  ContainerUsage usage{.cpus = CpusBetween(Field(stats, "precpu_stats"), Field(stats, "cpu_stats")),
                       .memory = std::max<int64_t>(memory.IntOf("usage") - files, 0),
                       .memory_limit = memory.IntOf("limit"),
                       .processes = Field(stats, "pids_stats").IntOf("current")};
  for (const auto& [name, network] : stats.MembersOf("networks")) {
    usage.received += network.IntOf("rx_bytes");
    usage.sent += network.IntOf("tx_bytes");
  }
  for (const JsonValue& entry : Field(stats, "blkio_stats").ItemsOf("io_service_bytes_recursive")) {
    if (absl::EqualsIgnoreCase(entry.TextOf("op"), "read")) usage.read += entry.IntOf("value");
    if (absl::EqualsIgnoreCase(entry.TextOf("op"), "write")) usage.written += entry.IntOf("value");
  }
  return usage;
}

}  // namespace

absl::StatusOr<std::vector<ContainerReport>> ReportContainers(const Docker& docker,
                                                              const std::string& project) {
  const std::string label = absl::StrCat(kProjectLabel, "=", project);
  const auto listed =
      docker.Run(Query({.path = "/containers/json", .query = {{"all", "1"}, LabelFilter(label)}},
                       [](const JsonValue& list) { return list.items; }));
  if (!listed.ok()) return listed.status();
  std::vector<ContainerReport> reports;
  std::map<std::string, ImageReport> images;
  for (const JsonValue& item : *listed) {
    auto report = docker.Run(CompleteReport(ReadListedContainer(item)));
    if (absl::IsNotFound(report.status())) continue;  // It was removed meanwhile.
    if (!report.ok()) return report.status();
    const auto [image, is_new] = images.try_emplace(report->image.id, report->image);
    // A container can outlive its image.
    if (is_new) image->second = docker.Run(ReportImage(image->first)).value_or(image->second);
    report->image = image->second;
    reports.push_back(*std::move(report));
  }
  return reports;
}

Operation<ContainerUsage> MeasureContainer(const std::string& container) {
  return Query({.path = PathOfContainer(container, "stats"), .query = {{"stream", "0"}}},
               ReadUsage);
}

Operation<std::vector<UsageCounters>> ListRunningTasks() {
  Request request{.path = "/containers/json",
                  .query = {LabelFilter(kAllocationLabel)},
                  .timeout = kCountersTimeout};
  return Query(std::move(request), [](const JsonValue& list) {
    std::vector<UsageCounters> containers;
    for (const JsonValue& item : list.items) {
      const JsonValue& labels = Field(item, "Labels");
      // A job counts under its own name, which only the slot has.
      const auto slot = model::SlotId::Parse(labels.TextOf(kSlotLabel));
      containers.push_back({item.TextOf("Id"), labels.TextOf(kProjectLabel),
                            slot ? slot->service.name : labels.TextOf(kServiceLabel)});
    }
    return containers;
  });
}

Operation<UsageCounters> ReadUsageCounters(const UsageCounters& listed) {
  Request request{.path = PathOfContainer(listed.container, "stats"),
                  .query = {{"stream", "0"}, {"one-shot", "1"}},
                  .timeout = kCountersTimeout};
  return Query(std::move(request), [listed](const JsonValue& stats) {
    UsageCounters counters = listed;
    counters.cpu_seconds =
        Field(Field(stats, "cpu_stats"), "cpu_usage").NumberOf("total_usage") / 1e9;
    counters.memory = ReadUsage(stats).memory;
    return counters;
  });
}

Operation<ProcessTable> ListProcesses(const std::string& container) {
  return Query({.path = PathOfContainer(container, "top")}, [](const JsonValue& top) {
    ProcessTable table{.titles = top.TextsOf("Titles")};
    for (const JsonValue& process : top.ItemsOf("Processes")) {
      std::vector<std::string>& row = table.rows.emplace_back();
      for (const JsonValue& cell : process.items) row.push_back(cell.text);
    }
    return table;
  });
}

Operation<client::Done> SignalContainer(const std::string& container, const std::string& signal) {
  return Command({.method = "POST",
                  .path = PathOfContainer(container, "kill"),
                  .query = {{"signal", signal}}});
}

Operation<client::Done> PauseContainer(const std::string& container) {
  return Command({.method = "POST", .path = PathOfContainer(container, "pause")});
}

Operation<client::Done> UnpauseContainer(const std::string& container) {
  return Command({.method = "POST", .path = PathOfContainer(container, "unpause")});
}

Operation<client::Done> StartExecDetached(const std::string& exec) {
  return Command({.method = "POST",
                  .path = absl::StrCat("/exec/", exec, "/start"),
                  .body = R"({"Detach":true})"});
}

absl::Status ExportContainer(const Docker& docker, const std::string& container,
                             const ByteSink& sink) {
  return docker.Receive(
      {.path = PathOfContainer(container, "export"), .timeout = absl::InfiniteDuration()}, sink);
}

absl::Status ReadProjectEvents(const Docker& docker, const std::string& project,
                               const EventPeriod& period,
                               const std::function<bool(const EngineEvent&)>& take,
                               const std::function<bool()>& is_cancelled) {
  const JsonValue filters =
      JsonValue::Object({{"type", JsonValue::Texts({"container"})},
                         {"label", JsonValue::Texts({absl::StrCat(kProjectLabel, "=", project)})}});
  Request request{.path = "/events",
                  .query = {{"filters", ToJson(filters)}},
                  .timeout = absl::InfiniteDuration()};
  if (period.since) request.query.emplace_back("since", std::to_string(*period.since));
  if (period.until) request.query.emplace_back("until", std::to_string(*period.until));
  Lines lines([&take](std::string_view line, bool) {
    const auto event = ParseJson(line);
    if (!event.ok()) return true;
    const JsonValue& actor = Field(*event, "Actor");
    return take({.nanoseconds = event->IntOf("timeNano"),
                 .container = actor.TextOf("ID"),
                 .action = event->TextOf("Action"),
                 .attributes = ReadLabels(Field(actor, "Attributes"))});
  });
  return docker.Receive(
      request, [&lines](std::string_view part) { return lines.Add(part, false); }, is_cancelled);
}

}  // namespace keelson::engine
