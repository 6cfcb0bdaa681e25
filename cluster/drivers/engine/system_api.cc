#include "cluster/drivers/engine/system_api.h"

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "cluster/drivers/engine/frames.h"

namespace keelson::engine {

Operation<SystemInfo> InspectSystem() {
  return Query({.path = "/info", .timeout = absl::Seconds(30)}, [](const JsonValue& info) {
    const std::vector<std::string> security = info.TextsOf("SecurityOptions");
    return SystemInfo{.version = info.TextOf("ServerVersion"),
                      .os = info.TextOf("OSType"),
                      .architecture = info.TextOf("Architecture"),
                      .cpus = info.NumberOf("NCPU"),
                      .memory = info.IntOf("MemTotal"),
                      .log_driver = info.TextOf("LoggingDriver"),
                      .directory = info.TextOf("DockerRootDir"),
                      .rootless = absl::c_linear_search(security, "name=rootless"),
                      .live_restore = info.BoolOf("LiveRestoreEnabled")};
  });
}

std::optional<ContainerEvent> ReadContainerEvent(std::string_view line) {
  using Action = ContainerEvent::Action;
  const auto json = ParseJson(line);
  // API 1.52 has dropped the field "id".
  const std::string container = json.ok() ? Field(*json, "Actor").TextOf("ID") : "";
  if (container.empty()) return std::nullopt;
  const std::string action = json->TextOf("Action");
  ContainerEvent event{container, action == "start" ? Action::kStarted : Action::kOther};
  const std::string text = Field(Field(*json, "Actor"), "Attributes").TextOf("exitCode");
  if (int64_t code = 0; action == "die" && absl::SimpleAtoi(text, &code)) event.exit_code = code;
  return event;
}

absl::Status WatchContainers(const Docker& docker, const std::string& label,
                             const std::function<void(const ContainerEvent&)>& report) {
  const JsonValue filters = JsonValue::Object(
      {{"type", JsonValue::Texts({"container"})},
       {"event",
        JsonValue::Texts({"start", "die", "destroy", "health_status", "pause", "unpause"})},
       {"label", JsonValue::Texts({label})}});
  return ReceiveEvents(docker, filters, [&report](std::string_view line) {
    if (const auto event = ReadContainerEvent(line)) report(*event);
  });
}

absl::Status ReceiveEvents(const Docker& docker, const JsonValue& filters,
                           const std::function<void(std::string_view)>& receive) {
  Lines lines([&receive](std::string_view line, bool) {
    receive(line);
    return true;
  });
  return docker.Receive({.path = "/events",
                         .query = {{"filters", ToJson(filters)}},
                         .timeout = absl::InfiniteDuration()},
                        [&lines](std::string_view part) { return lines.Add(part, false); });
}

}  // namespace keelson::engine
