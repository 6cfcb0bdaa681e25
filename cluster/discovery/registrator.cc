#include "cluster/discovery/registrator.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/ip_address.h"
#include "base/try.h"

namespace keelson::discovery {
namespace {

using Attributes = std::map<std::string, std::string>;  // By their names in lower case.

bool IsMeta(const std::string& name) {
  return name != "name" && name != "id" && name != "tags" && name != "ignore" &&
         !name.starts_with("check_");
}

// By port; those without a port apply to all. A label overrides a variable.
std::map<std::optional<int64_t>, Attributes> AttributesOf(const engine::ForeignContainer& container,
                                                          bool meta_variables) {
  std::map<std::optional<int64_t>, Attributes> all = {{std::nullopt, {}}};
  for (const auto* const source : {&container.environment, &container.labels}) {
    for (const auto& [key, value] : *source) {
      if (!key.starts_with("SERVICE_") || value.empty()) continue;
      std::string name = absl::AsciiStrToLower(absl::StripPrefix(key, "SERVICE_"));
      std::optional<int64_t> port;
      if (int64_t number = 0; absl::SimpleAtoi(name.substr(0, name.find('_')), &number)) {
        port = number;
        name.erase(0, name.find('_') + 1);
      }
      if (!IsMeta(name) || meta_variables || source == &container.labels)
        all[port][name] = std::string(absl::StripAsciiWhitespace(value));
    }
  }
  return all;
}

// By the container's own port: where other machines reach it.
std::map<model::PortId, model::Registration> ReachablePorts(
    const engine::ForeignContainer& container, const RegistratorOptions& options) {
  std::map<model::PortId, model::Registration> ports;
  const auto own =
      container.networks.contains("host") ? options.host_address : options.guest_address;
  for (const std::string& text : container.exposed) {
    const auto port = model::PortId::Parse(text);
    if (port && own) ports[*port] = {*own, port->number, port->protocol};
  }
  for (const engine::Container::Binding& binding : container.bindings) {
    const auto port = model::PortId::Parse(binding.port);
    if (!port || binding.address.starts_with("127.") || BitsOfIpAddress(binding.address) == 128)
      continue;
    const bool is_any = binding.address.empty() || binding.address == "0.0.0.0";
    ports[*port] = {is_any ? options.host_address : binding.address, binding.host_port,
                    port->protocol};
  }
  return ports;
}

absl::Status ReadCheckAttribute(const std::string& name, const std::string& value,
                                model::HealthCheck& check) {
  if (name == "check_http") {
    check.http = value;
  } else if (name == "check_interval" || name == "check_timeout") {
    absl::Duration time;
    if (!absl::ParseDuration(value, &time))
      return absl::InvalidArgumentError("a check's interval and timeout are durations, such as 5s");
    (name == "check_interval" ? check.interval : check.timeout) =
        absl::ToInt64Seconds(absl::Ceil(time, absl::Seconds(1)));
  } else if (name != "check_tcp") {
    return absl::InvalidArgumentError(
        absl::StrCat("SERVICE_", absl::AsciiStrToUpper(name),
                     " is not supported; use SERVICE_CHECK_HTTP, SERVICE_CHECK_TCP or `docker run "
                     "--health-cmd`"));
  }
  return absl::OkStatus();
}

absl::Status ApplyAttributes(const Attributes& attributes, model::ContainerInstance& instance) {
  model::Registration& record = instance.registration;
  for (const auto& [name, value] : attributes) {
    if (IsMeta(name)) record.meta[name] = value;
    if (name == "id") instance.id = value;
    if (name == "tags")
      record.tags = absl::StrSplit(value, absl::ByAnyChar(", "), absl::SkipEmpty());
    if (!name.starts_with("check_") || record.protocol == "udp") continue;
    if (name == "check_tcp" && value == "false") continue;
    if (!record.check) record.check.emplace();
    KEELSON_TRY(ReadCheckAttribute(name, value, *record.check));
  }
  if (record.protocol == "udp") record.tags.emplace_back("udp");
  return record.Validate({absl::StrCat(instance.service, "/", instance.id)});
}

std::optional<std::string> ProblemOfContainer(const engine::Container& container) {
  using Health = engine::Container::Health;
  if (container.run == engine::Container::Run::kPaused) return "the container is paused";
  if (container.health == Health::kStarting) return "its health check has not passed yet";
  if (container.health == Health::kUnhealthy) return "its health check fails";
  return std::nullopt;
}

}  // namespace

absl::StatusOr<std::vector<model::ContainerInstance>> InstancesOf(
    const engine::ForeignContainer& container, const RegistratorOptions& options) {
  auto all = AttributesOf(container, options.meta_variables);
  const Attributes& shared = all[std::nullopt];
  const auto ports = ReachablePorts(container, options);
  std::vector<model::ContainerInstance> instances;
  if (shared.contains("ignore")) return instances;
  for (const auto& own : all) {
    const auto is_meant = [&own](const auto& port) {
      return !own.first || own.first == port.first.number;
    };
    if (own.second.contains("ignore") || absl::c_any_of(ports, is_meant)) continue;
    if (own.first && (own.second.contains("name") || shared.contains("name")))
      return absl::FailedPreconditionError(
          absl::StrCat("SERVICE_", *own.first,
                       "_* names a port that other hosts cannot reach; publish the port with -p, "
                       "and use its number inside the container"));
    if (!own.second.contains("name")) continue;
    return absl::FailedPreconditionError(
        "it has a service name, but no port that other hosts can reach; publish the port with -p, "
        "or set SERVICE_IGNORE=true");
  }
  for (const auto& [port, address] : ports) {
    Attributes attributes = all[port.number];
    const bool is_numbered = ports.size() > 1 && !attributes.contains("name");
    attributes.insert(shared.begin(), shared.end());
    if (!attributes.contains("name") || attributes.contains("ignore")) continue;
    model::ContainerInstance instance{
        absl::AsciiStrToLower(attributes["name"]),
        absl::StrCat(options.host, ":", container.name, ":", port.number), address,
        ProblemOfContainer(container)};
    if (is_numbered) absl::StrAppend(&instance.service, "-", port.number);
    KEELSON_TRY(ApplyAttributes(attributes, instance));
    if (port.protocol == "udp") instance.id += ":udp";
    instances.push_back(std::move(instance));
  }
  return instances;
}

}  // namespace keelson::discovery
