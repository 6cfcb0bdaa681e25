#include "kvctl/apps/container_records.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

JsonValue TextFields(std::initializer_list<std::pair<const char*, std::string>> fields) {
  JsonValue object = JsonValue::Object();
  for (const auto& [name, text] : fields) object.Set(name, JsonValue::Text(text));
  return object;
}

std::string Ellipsis(const std::string& text, size_t max_characters) {
  std::vector<size_t> starts;
  for (size_t at = 0; at < text.size(); ++at) {
    if ((text[at] & 0xC0) != 0x80) starts.push_back(at);
  }
  return starts.size() <= max_characters ? text : text.substr(0, starts[max_characters - 1]) + "…";
}

void AppendBinding(std::string* out, const api::PortBinding& binding) {
  const bool is_ipv6 = binding.address.find(':') != std::string::npos;
  if (binding.published != 0) {
    absl::StrAppend(out, is_ipv6 ? "[" : "", binding.address, is_ipv6 ? "]:" : ":",
                    binding.published, "->");
  }
  absl::StrAppend(out, binding.target, "/", binding.protocol);
}

JsonValue PublishersOf(const std::vector<api::PortBinding>& bindings) {
  JsonValue publishers = JsonValue::Array();
  for (const api::PortBinding& binding : bindings) {
    publishers.items.push_back(
        JsonValue::Object({{"URL", JsonValue::Text(binding.address)},
                           {"TargetPort", JsonValue::Int(binding.target)},
                           {"PublishedPort", JsonValue::Int(binding.published)},
                           {"Protocol", JsonValue::Text(binding.protocol)}}));
  }
  return publishers;
}

}  // namespace

std::string ShortId(const std::string& id) { return id.substr(id.find(':') + 1, 12); }

Record ContainerRecord(const control::Container& container, bool shorten, absl::Time now) {
  const api::ContainerReport& report = container.report;
  const absl::Time created = absl::FromUnixSeconds(report.created);
  const std::vector<api::PortBinding> bindings = control::BindingsOf(container);
  const auto mount = [shorten](std::string* out, const std::string& name) {
    out->append(shorten ? Ellipsis(name, 15) : name);
  };
  const auto network = [](std::string* out, const auto& entry) { out->append(entry.first); };
  JsonValue fields = TextFields(
      {{"Command", Quoted(shorten ? Ellipsis(report.command, 20) : report.command)},
       {"CreatedAt", absl::FormatTime("%Y-%m-%d %H:%M:%S %z %Z", created, absl::LocalTimeZone())},
       {"Health", report.health},
       {"Host", container.task.host.name},
       {"ID", shorten ? ShortId(report.id) : report.id},
       {"Image", container.allocation.spec->image},
       {"Labels", absl::StrJoin(report.labels, ",", absl::PairFormatter("="))},
       {"LocalVolumes", absl::StrCat(report.volumes)},
       {"Mounts", absl::StrJoin(report.mounts, ",", mount)},
       {"Name", container.name},
       {"Names", container.name},
       {"Networks", absl::StrJoin(container.allocation.spec->networks, ",", network)},
       {"Ports", absl::StrJoin(bindings, ", ", AppendBinding)},
       {"Project", container.allocation.app().str()},
       {"RunningFor", RoughDuration(now - created) + " ago"},
       {"Service", container.service},
       {"Size", "0B"},  // Compose does not ask for it either.
       {"State", report.state},
       {"Status", report.status}});
  fields.Set("ExitCode", JsonValue::Int(report.exit_code));
  fields.Set("Publishers", PublishersOf(bindings));
  return {std::move(fields), report.labels};
}

RecordLayout ContainerLayout() {
  return {
      "{{.Name}}\t{{.Image}}\t{{.Command}}\t{{.Service}}\t{{.RunningFor}}\t{{.Status}}\t{{.Ports}}",
      {{"ID", "CONTAINER ID"}, {"RunningFor", "CREATED"}, {"CreatedAt", "CREATED AT"}}};
}

Record UsageRecord(const control::MeasuredContainer& measured, bool shorten) {
  const control::Container& container = measured.container;
  const api::ContainerUsage usage = measured.usage.value_or(api::ContainerUsage());
  const auto known = [&measured](const std::string& text) {
    return measured.usage.ok() ? text : "--";
  };
  const auto percent = [&known](double share) {
    return known(absl::StrFormat("%.2f%%", 100 * share));
  };
  const auto both = [&known](const std::string& first, const std::string& second) {
    return absl::StrCat(known(first), " / ", known(second));
  };
  const auto limit = static_cast<double>(std::max<int64_t>(usage.memory_limit, 1));
  const std::string& id = container.task.container;
  return {TextFields({{"BlockIO", both(DecimalSize(usage.read), DecimalSize(usage.written))},
                      {"CPUPerc", percent(usage.cpus)},
                      {"Container", id},
                      {"Host", container.task.host.name},
                      {"ID", shorten ? ShortId(id) : id},
                      {"MemPerc", percent(static_cast<double>(usage.memory) / limit)},
                      {"MemUsage", both(BinarySize(usage.memory), BinarySize(usage.memory_limit))},
                      {"Name", container.name},
                      {"NetIO", both(DecimalSize(usage.received), DecimalSize(usage.sent))},
                      {"PIDs", known(absl::StrCat(usage.processes))}})};
}

RecordLayout UsageLayout() {
  return {
      "{{.ID}}\t{{.Name}}\t{{.CPUPerc}}\t{{.MemUsage}}\t{{.MemPerc}}\t{{.NetIO}}\t{{.BlockIO}}\t"
      "{{.PIDs}}",
      {{"ID", "CONTAINER ID"},
       {"CPUPerc", "CPU %"},
       {"MemUsage", "MEM USAGE / LIMIT"},
       {"MemPerc", "MEM %"},
       {"NetIO", "NET I/O"},
       {"BlockIO", "BLOCK I/O"}}};
}

Record VolumeRecord(const control::VolumeCopy& copy,
                    const std::optional<model::ApplicationSpec>& application) {
  model::VolumeSpec spec;
  if (application && application->volumes.contains(copy.name)) {
    spec = application->volumes.at(copy.name);
  }
  return {TextFields({{"Driver", spec.driver.empty() ? "local" : spec.driver},
                      {"Host", copy.host},
                      {"Labels", absl::StrJoin(spec.labels, ",", absl::PairFormatter("="))},
                      {"Name", copy.name},
                      {"Scope", "local"}}),
          spec.labels};
}

void AddProcesses(const control::Container& container, const api::ProcessTable& table,
                  Answer* answer, JsonValue* objects) {
  if (answer->columns.empty()) {
    answer->columns = {"SERVICE", "#"};
    answer->columns.insert(answer->columns.end(), table.titles.begin(), table.titles.end());
  }
  for (std::vector<std::string> row : table.rows) {
    row.insert(row.begin(), {container.service, absl::StrCat(container.task.slot.number)});
    row.resize(answer->columns.size(), "-");
    JsonValue& object =
        objects->items.emplace_back(TextFields({{"HOST", container.task.host.name}}));
    for (size_t i = 0; i < row.size(); ++i) object.Set(answer->columns[i], JsonValue::Text(row[i]));
    absl::StrAppend(&answer->plain, absl::StrJoin(row, " "), "\n");
    answer->rows.push_back(std::move(row));
  }
}

}  // namespace keelson::kvctl
