#include "cluster/drivers/engine/proxy_login.h"

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/files.h"
#include "cluster/drivers/engine/operation.h"

namespace keelson::engine {

EngineSettings ReadEngineSettings() {
  EngineSettings settings{.daemon_json = ReadFileContent("/etc/docker/daemon.json").value_or("")};
  if (int pid = 0; absl::SimpleAtoi(ReadFileContent("/var/run/docker.pid").value_or(""), &pid)) {
    settings.environment = ReadFileContent(absl::StrCat("/proc/", pid, "/environ")).value_or("");
  }
  return settings;
}

bool HasMaskedLogin(const std::string& proxy) { return absl::StrContains(proxy, "xxxxx@"); }

std::string UnmaskedProxy(const std::string& masked, const EngineSettings& settings) {
  const std::string host = "@" + masked.substr(masked.rfind('@') + 1);
  const JsonValue file = ParseJson(settings.daemon_json).value_or(JsonValue::Object());
  std::string configured = Field(file, "proxies").TextOf("https-proxy");
  if (configured.ends_with(host)) return configured;
  for (const absl::string_view variable : absl::StrSplit(settings.environment, '\0')) {
    if (absl::StartsWithIgnoreCase(variable, "HTTPS_PROXY=") && absl::EndsWith(variable, host)) {
      return std::string(variable.substr(variable.find('=') + 1));
    }
  }
  return masked;
}

}  // namespace keelson::engine
