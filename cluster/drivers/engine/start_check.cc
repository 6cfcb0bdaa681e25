#include "cluster/drivers/engine/start_check.h"

#include "absl/strings/str_cat.h"

namespace keelson::engine {
namespace {

std::optional<StartCheck> ReadStartCheck(const JsonValue& inspected) {
  constexpr absl::Duration kDefaultCheckTimeout = absl::Seconds(30);
  const JsonValue& config = Field(inspected, "Config");
  const JsonValue& health = Field(config, "Healthcheck");
  const std::vector<std::string> test = health.TextsOf("Test");
  if (test.size() < 2 || health.IntOf("StartInterval") > 0) return std::nullopt;

  StartCheck check{.timeout = absl::Nanoseconds(health.IntOf("Timeout")),
                   .start_period = absl::Nanoseconds(health.IntOf("StartPeriod"))};
  if (check.timeout == absl::ZeroDuration()) check.timeout = kDefaultCheckTimeout;
  if (test.front() == "CMD-SHELL") {
    check.command = config.TextsOf("Shell");
    if (check.command.empty()) check.command = {"/bin/sh", "-c"};
  }
  check.command.insert(check.command.end(), test.begin() + 1, test.end());
  return check;
}

}  // namespace

Operation<std::optional<StartCheck>> InspectStartCheck(const std::string& container) {
  return Query({.path = absl::StrCat("/containers/", container, "/json")}, ReadStartCheck);
}

Operation<client::Done> StartDetachedExec(const std::string& exec) {
  return Command({.method = "POST",
                  .path = absl::StrCat("/exec/", exec, "/start"),
                  .body = R"({"Detach":true})"});
}

}  // namespace keelson::engine
