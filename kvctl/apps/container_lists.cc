// ps, ls, images, volumes, top and port, with the output of Docker Compose.
#include <regex.h>

#include <ostream>
#include <sstream>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/try.h"
#include "cluster/compose/files.h"
#include "cluster/compose/text.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/volumes/volumes.h"
#include "cluster/drivers/engine/image_name.h"
#include "kvctl/apps/container_records.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/target.h"
#include "kvctl/apps/verbs.h"
#include "kvctl/output/table.h"

namespace keelson::kvctl {
namespace {

using control::Container;

// Without names it includes the services that the project lacks or does not enable.
absl::StatusOr<std::vector<Container>> ListNamed(const Session& session,
                                                 std::vector<std::string> named) {
  KEELSON_TRY_VALUE(target, FindTarget(session, std::move(named)));
  auto containers = control::ListContainers(session.context(), target.app, target.named).Get();
  if (!containers.ok()) return containers;
  const ParsedFlags& flags = session.invocation().flags();
  if (flags.Has("orphans") && !flags.Bool("orphans") && target.project && target.named.empty()) {
    const JsonValue& services = *target.project->model.Find("services");
    std::erase_if(*containers, [&](const auto& one) { return !services.Find(one.service); });
  }
  for (const Container& one : *containers) {
    if (one.unreachable.ok()) continue;
    session.invocation().err() << "Warning: the state of " << one.name
                               << " is unknown: " << one.unreachable.message() << "\n";
  }
  session.WarnIfStale();
  return containers;
}

void PrintDistinct(const std::vector<std::string>& lines, std::ostream& out) {
  std::set<std::string> seen;
  for (const std::string& line : lines) {
    if (seen.insert(line).second) out << line << "\n";
  }
}

// `ls` and `images` print one JSON array, where the other verbs print an object on each line.
absl::StatusOr<int> PrintAsArrayOrTable(const Invocation& invocation,
                                        const std::vector<Record>& records,
                                        const RecordLayout& layout) {
  if (FormatOf(invocation) != "json")
    return CodeOf(PrintRecords(records, layout, "", invocation.out()));
  JsonValue array = JsonValue::Array();
  for (const Record& record : records) array.items.push_back(record.fields);
  invocation.out() << ToJson(array) << "\n";
  return 0;
}

absl::StatusOr<bool> MatchesNameFilters(const std::vector<std::string>& filters,
                                        const std::string& name) {
  bool matches = filters.empty();
  for (const std::string& filter : filters) {
    constexpr std::string_view kKey = "name=";
    regex_t pattern;
    if (!filter.starts_with(kKey) ||
        regcomp(&pattern, filter.c_str() + kKey.size(), REG_EXTENDED | REG_NOSUB) != 0) {
      return absl::InvalidArgumentError(
          absl::StrCat("--filter ", filter, ": give name= and a regular expression"));
    }
    matches |= regexec(&pattern, name.c_str(), 0, nullptr, 0) == 0;
    regfree(&pattern);
  }
  return matches;
}

// Returns "exited(1), running(2)".
std::string CountStates(const std::vector<Container>& containers, bool all) {
  std::map<std::string, int> counts;
  for (const Container& one : containers) {
    if (all || one.IsActive()) ++counts[one.report.state];
  }
  return absl::StrJoin(counts, ", ", [](std::string* out, const auto& count) {
    absl::StrAppend(out, count.first, "(", count.second, ")");
  });
}

Record ImageRecord(const Container& container, bool for_table) {
  const engine::ImageName name = engine::ReadImageName(container.allocation.spec->image);
  const auto& [id, platform, size, created] = container.report.image;
  absl::Time time;
  const bool is_dated = absl::ParseTime(absl::RFC3339_full, created, &time, nullptr);
  const std::string age = is_dated ? RoughDuration(absl::Now() - time) + " ago" : "N/A";
  return {JsonValue::Object(
      {{"ID", JsonValue::Text(for_table ? ShortId(id) : id)},
       {"ContainerName", JsonValue::Text(container.name)},
       {"Repository", JsonValue::Text(name.repository)},
       {"Tag", JsonValue::Text(name.tag.empty() && for_table ? "<none>" : name.tag)},
       {"Platform", JsonValue::Text(platform)},
       {"Size", for_table ? JsonValue::Text(DecimalSize(size)) : JsonValue::Int(size)},
       {"Created", JsonValue::Text(for_table ? age : created)}})};
}

// Returns `psFormat` of the configuration of Docker's command line, if kvctl can print it.
std::string ConfiguredPsFormat(const Invocation& invocation, const std::vector<Record>& records) {
  auto variables = invocation.environment().all_variables;
  const std::string& own = variables["DOCKER_CONFIG"];
  const std::string path = (own.empty() ? variables["HOME"] + "/.docker" : own) + "/config.json";
  const auto text = compose::ReadText(*compose::DiskFiles(invocation.in()), path);
  const auto config = ParseJson(text.value_or("{}"));
  std::string format = config.ok() ? config->TextOf("psFormat") : "";
  std::ostringstream trial;
  const absl::Status usable = PrintRecords(records, ContainerLayout(), format, trial);
  if (usable.ok()) return format;
  invocation.err() << "Warning: `psFormat` of " << path << " is not used: " << usable.message()
                   << "\n";
  return "";
}

}  // namespace

absl::StatusOr<int> ListContainers(Session& session) {
  const Invocation& invocation = session.invocation();
  const ParsedFlags& flags = invocation.flags();
  std::vector<std::string> states = flags.List("status");
  if (const std::string& filter = flags.String("filter"); !filter.empty()) {
    constexpr std::string_view kKey = "status=";
    if (!filter.starts_with(kKey)) return absl::InvalidArgumentError("--filter: give status=STATE");
    states.push_back(filter.substr(kKey.size()));
  }
  KEELSON_TRY_VALUE(containers, ListNamed(session, invocation.arguments()));
  std::erase_if(containers, [&](const Container& one) {
    if (!states.empty()) return !absl::c_linear_search(states, one.report.state);
    return !flags.Bool("all") && (!one.IsActive() || one.allocation.is_job());
  });
  std::vector<std::string> lines;
  std::vector<Record> records;
  for (const Container& one : containers) {
    lines.push_back(flags.Bool("quiet") ? one.task.container : one.service);
    records.push_back(ContainerRecord(one, !flags.Bool("no-trunc"), absl::Now()));
  }
  if (flags.Bool("quiet") || flags.Bool("services")) {
    PrintDistinct(lines, invocation.out());
    return session.ListingExitCode();
  }
  std::string format = FormatOf(invocation);
  if (format.empty()) format = ConfiguredPsFormat(invocation, records);
  KEELSON_TRY(PrintRecords(records, ContainerLayout(), format, invocation.out()));
  return session.ListingExitCode();
}

absl::StatusOr<int> ListProjects(Session& session) {
  const Invocation& invocation = session.invocation();
  const ParsedFlags& flags = invocation.flags();
  if (auto valid = MatchesNameFilters(flags.List("filter"), ""); !valid.ok()) return valid.status();
  KEELSON_TRY_VALUE(view, control::ReadCluster(session.context()).Get());
  std::vector<Record> records;
  for (const auto& [app, details] : view.apps()) {
    const std::string status = CountStates(control::ContainersIn(view, app), flags.Bool("all"));
    if (status.empty() || !*MatchesNameFilters(flags.List("filter"), app.str())) continue;
    if (flags.Bool("quiet")) invocation.out() << app.str() << "\n";
    records.push_back({JsonValue::Object({{"Name", JsonValue::Text(app.str())},
                                          {"Status", JsonValue::Text(status)},
                                          {"ConfigFiles", JsonValue::Text("")}})});
  }
  session.WarnIfStale();
  if (flags.Bool("quiet")) return 0;
  return PrintAsArrayOrTable(
      invocation, records,
      {"{{.Name}}\t{{.Status}}\t{{.ConfigFiles}}", {{"ConfigFiles", "CONFIG FILES"}}});
}

absl::StatusOr<int> ListImages(Session& session) {
  const Invocation& invocation = session.invocation();
  KEELSON_TRY_VALUE(containers, ListNamed(session, invocation.arguments()));
  std::vector<std::string> ids;
  std::vector<Record> records;
  for (const Container& one : containers) {
    const std::string& id = one.report.image.id;
    ids.push_back(id.substr(id.find(':') + 1));
    records.push_back(ImageRecord(one, FormatOf(invocation) != "json"));
  }
  if (invocation.flags().Bool("quiet")) {
    PrintDistinct(ids, invocation.out());
    return 0;
  }
  return PrintAsArrayOrTable(
      invocation, records,
      {"{{.ContainerName}}\t{{.Repository}}\t{{.Tag}}\t{{.Platform}}\t{{.ID}}\t{{.Size}}\t"
       "{{.Created}}",
       {{"ContainerName", "CONTAINER"}, {"ID", "IMAGE ID"}}});
}

absl::StatusOr<int> ListVolumes(Session& session) {
  const Invocation& invocation = session.invocation();
  KEELSON_TRY_VALUE(target, FindTarget(session, invocation.arguments(), /*may_be_absent=*/true));
  KEELSON_TRY_VALUE(copies, control::ListVolumes(session.context()).Get());
  std::vector<std::string> names;
  std::vector<Record> records;
  for (const control::VolumeCopy& copy : copies) {
    const bool is_own = copy.record && copy.record->kind == model::DataKind::kNamedVolume &&
                        copy.record->owner.app() == target.app;
    const bool is_used = absl::c_any_of(target.named, [&](const std::string& service) {
      return copy.users.contains({target.app, service});
    });
    if (!is_own || copy.state != model::VolumeCopy::State::kValid) continue;
    if (!target.named.empty() && !is_used) continue;
    names.push_back(copy.name);
    records.push_back(VolumeRecord(copy, target.deployed));
  }
  if (invocation.flags().Bool("quiet")) {
    PrintDistinct(names, invocation.out());
    return 0;
  }
  const RecordLayout layout{"{{.Driver}}\t{{.Name}}", {{"Name", "VOLUME NAME"}}};
  return CodeOf(PrintRecords(records, layout, FormatOf(invocation), invocation.out()));
}

absl::StatusOr<int> ListProcesses(Session& session) {
  KEELSON_TRY_VALUE(containers, ListNamed(session, session.invocation().arguments()));
  Answer answer;
  JsonValue objects = JsonValue::Array();
  absl::Status failure;
  for (const Container& one : containers) {
    if (one.unreachable.ok() && one.report.state != "running" && one.report.state != "paused")
      continue;
    const auto table = control::ListProcesses(session.context(), one).Get();
    failure.Update(table.status());
    if (table.ok()) AddProcesses(one, *table, &answer, &objects);
  }
  answer.json = ToJson(JsonValue::Object({{"processes", objects}}));
  session.invocation().writer().Show(answer);
  return CodeOf(failure);
}

absl::StatusOr<int> PrintPort(Session& session) {
  const Invocation& invocation = session.invocation();
  const std::string& service = invocation.arguments()[0];
  model::PortId port{.protocol = absl::AsciiStrToLower(invocation.flags().String("protocol"))};
  if (!absl::SimpleAtoi(invocation.arguments()[1], &port.number)) {
    return absl::InvalidArgumentError(invocation.arguments()[1] + " is not the number of a port");
  }
  KEELSON_TRY_VALUE(containers, ListNamed(session, {service}));
  const std::optional<int64_t> slot = SlotOfIndex(invocation.flags());
  std::erase_if(containers, [&](const Container& one) {
    return !one.IsActive() || (slot && one.task.slot.number != *slot);
  });
  for (const Container& one : containers) {
    for (const auto& [target, protocol, address, published] : control::BindingsOf(one)) {
      if (model::PortId{target, protocol} != port || published == 0) continue;
      const bool is_any = address == "0.0.0.0" || address == "::";
      invocation.out() << (is_any ? one.host_address : address) << ":" << published << "\n";
      return 0;
    }
  }
  return control::Refused(absl::NotFoundError(
      containers.empty() ? absl::StrCat("no container of ", service, " is running")
                         : absl::StrCat(service, " does not publish port ", port.ToString())));
}

}  // namespace keelson::kvctl
