#include "cluster/drivers/engine/container.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "cluster/drivers/engine/operation.h"

namespace keelson::engine {
namespace {

template <typename Enum, size_t kSize>
Enum Named(const std::string& name, const char* const (&names)[kSize]) {
  const auto* const found = std::find(std::begin(names), std::end(names), name);
  return found == std::end(names) ? Enum{} : static_cast<Enum>(found - std::begin(names));
}

void ReadNetworkSettings(const JsonValue& settings, Container& container) {
  for (const auto& [port, bindings] : settings.MembersOf("Ports")) {
    for (const JsonValue& one : bindings.items) {
      int64_t number = 0;
      if (!absl::SimpleAtoi(one.TextOf("HostPort"), &number)) continue;
      container.bindings.push_back({port, one.TextOf("HostIp"), number});
    }
  }
  for (const auto& [name, network] : settings.MembersOf("Networks")) {
    container.networks.insert(name);
    container.addresses[name] = network.TextOf("IPAddress");
    if (!container.address.empty()) continue;
    container.address = network.TextOf("IPAddress");
    // A stopped container keeps the address that it was created with.
    if (container.address.empty()) {
      container.address = Field(network, "IPAMConfig").TextOf("IPv4Address");
    }
  }
}

void ReadMounts(const JsonValue& host_config, Container& container) {
  for (const JsonValue& mount : host_config.ItemsOf("Mounts")) {
    const std::string source = mount.TextOf("Source");
    if (mount.TextOf("Type") == "volume") container.volumes[mount.TextOf("Target")] = source;
    if (!mount.BoolOf("ReadOnly")) container.written.push_back(source);
  }
  for (const std::string& bind : host_config.TextsOf("Binds")) {
    if (!absl::StrContains(bind, ":ro,"))
      container.written.push_back(bind.substr(0, bind.find(':')));
  }
}

}  // namespace

std::string Container::Label(const std::string& label) const {
  const auto found = labels.find(label);
  return found != labels.end() ? found->second : "";
}

Container ReadContainer(const JsonValue& inspected) {
  constexpr const char* kRuns[] = {"created",  "running", "paused", "restarting",
                                   "removing", "exited",  "dead"};
  constexpr const char* kHealths[] = {"none", "starting", "healthy", "unhealthy"};
  const JsonValue& state = Field(inspected, "State");
  const JsonValue& host = Field(inspected, "HostConfig");
  const JsonValue& health = Field(state, "Health");
  Container container{.id = inspected.TextOf("Id"),
                      .name = inspected.TextOf("Name"),
                      .run = Named<Container::Run>(state.TextOf("Status"), kRuns),
                      .health = Named<Container::Health>(health.TextOf("Status"), kHealths),
                      .image = inspected.TextOf("Image"),
                      .error = state.TextOf("Error"),
                      .exit_code = state.IntOf("ExitCode"),
                      .out_of_memory = state.BoolOf("OOMKilled"),
                      .restarts = inspected.IntOf("RestartCount"),
                      .policy = Field(host, "RestartPolicy").TextOf("Name"),
                      .started_at = state.TextOf("StartedAt"),
                      .process = state.IntOf("Pid"),
                      .memory_limit = host.IntOf("Memory"),
                      .terminal = Field(inspected, "Config").BoolOf("Tty")};
  container.network_mode = host.TextOf("NetworkMode");
  container.finished_at = state.TextOf("FinishedAt");
  const int64_t grace = Field(inspected, "Config").IntOf("StopTimeout", -1);
  if (grace >= 0) container.stop_timeout = absl::Seconds(grace);
  if (container.name.starts_with("/")) container.name.erase(0, 1);
  container.labels = ReadLabels(Field(Field(inspected, "Config"), "Labels"));
  if (const std::string own = container.Label(kRestartLabel); !own.empty()) container.policy = own;
  const auto& log = health.ItemsOf("Log");
  if (!log.empty()) container.last_check = log.back().TextOf("Output");
  container.hostname = Field(inspected, "Config").TextOf("Hostname");
  container.nameservers = host.TextsOf("Dns");
  ReadMounts(host, container);
  ReadNetworkSettings(Field(inspected, "NetworkSettings"), container);
  // A pause makes a container "unhealthy" until its next check, although no check has failed.
  if (container.run == Container::Run::kRunning &&
      container.health == Container::Health::kUnhealthy &&
      health.Find("FailingStreak") != nullptr && health.IntOf("FailingStreak") == 0)
    container.health = Container::Health::kStarting;
  return container;
}

Labels ReadLabels(const JsonValue& object) {
  Labels labels;
  for (const auto& [name, value] : object.members) labels[name] = value.text;
  return labels;
}

JsonValue LabelsBody(const Labels& labels) {
  JsonValue body = JsonValue::Object();
  for (const auto& [name, value] : labels) body.Set(name, JsonValue::Text(value));
  return body;
}

}  // namespace keelson::engine
