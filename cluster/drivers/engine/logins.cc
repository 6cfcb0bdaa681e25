#include "cluster/drivers/engine/logins.h"

#include <pwd.h>
#include <unistd.h>

#include <cstdlib>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "base/bounded_read.h"
#include "base/json_value.h"
#include "cluster/drivers/engine/image_name.h"
#include "cluster/drivers/engine/tool.h"

namespace keelson::engine {
namespace {

// Under which config.json has the login to docker.io.
constexpr char kDockerHub[] = "https://index.docker.io/v1/";

struct Login {
  std::string user = {};
  std::string password = {};
  std::string identity_token = {};
  std::string registry_token = {};
};

// "registry.example.com:5000" of "https://registry.example.com:5000/v2/".
std::string HostOf(absl::string_view key) {
  if (!absl::ConsumePrefix(&key, "https://")) absl::ConsumePrefix(&key, "http://");
  const std::string host(key.substr(0, key.find('/')));
  return host == "index.docker.io" ? "docker.io" : host;
}

std::string AsHeader(const Login& login, const std::string& server) {
  const JsonValue json =
      JsonValue::Object({{"username", JsonValue::Text(login.user)},
                         {"password", JsonValue::Text(login.password)},
                         {"serveraddress", JsonValue::Text(server)},
                         {"identitytoken", JsonValue::Text(login.identity_token)},
                         {"registrytoken", JsonValue::Text(login.registry_token)}});
  // Docker ignores a header that has no padding at its end.
  return absl::StrReplaceAll(absl::Base64Escape(ToJson(json)), {{"+", "-"}, {"/", "_"}});
}

absl::StatusOr<std::string> AskHelper(const std::string& helper, const std::string& server) {
  constexpr absl::Duration kHelperTimeout = absl::Seconds(30);
  const std::string program = "docker-credential-" + helper;
  std::string output;
  const absl::Status status = RunTool({program, "get"}, {.input = server,
                                                         .take =
                                                             [&output](std::string_view part) {
                                                               output.append(part);
                                                               return true;
                                                             },
                                                         .timeout = kHelperTimeout});
  // Helpers print why they fail to their standard output.
  if (!status.ok() && absl::StrContains(output, "not found")) return "";
  if (!status.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("no login for ", server, ": ", status.message(), " ",
                     absl::IsFailedPrecondition(status) ? absl::StripAsciiWhitespace(output) : ""));
  }
  const auto json = ParseJson(output);
  if (!json.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("no login for ", server, ": the answer of ", program, " can't be read"));
  }
  Login login{.user = json->TextOf("Username"), .password = json->TextOf("Secret")};
  if (login.user == "<token>") login = {.identity_token = login.password};
  return AsHeader(login, server);
}

std::string Written(const JsonValue& config, const std::string& registry,
                    const std::string& server) {
  for (const auto& [key, entry] : config.MembersOf("auths")) {
    if (HostOf(key) != registry) continue;
    Login login{.user = entry.TextOf("username"),
                .password = entry.TextOf("password"),
                .identity_token = entry.TextOf("identitytoken"),
                .registry_token = entry.TextOf("registrytoken")};
    std::string both;
    if (absl::Base64Unescape(entry.TextOf("auth"), &both) && !both.empty()) {
      const size_t colon = std::min(both.find(':'), both.size());
      login.user = both.substr(0, colon);
      login.password = both.substr(std::min(colon + 1, both.size()));
    }
    const bool empty =
        login.user.empty() && login.identity_token.empty() && login.registry_token.empty();
    // `docker login` leaves an empty entry behind where a helper has the login.
    if (!empty) return AsHeader(login, server);
  }
  return "";
}

}  // namespace

std::string LoginDirectory() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread changes the environment
  if (const char* const own = std::getenv("DOCKER_CONFIG"); own != nullptr && *own != '\0') {
    return own;
  }
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread changes the environment
  const char* home = std::getenv("HOME");
  if (home == nullptr || *home == '\0') {
    // A service may have no such variable.
    passwd entry{};
    passwd* user = nullptr;
    std::string strings(16 << 10, '\0');
    getpwuid_r(geteuid(), &entry, strings.data(), strings.size(), &user);
    return absl::StrCat(user != nullptr ? user->pw_dir : "", "/.docker");
  }
  return absl::StrCat(home, "/.docker");
}

absl::StatusOr<std::string> LoginFor(const std::string& directory, const std::string& image) {
  const std::string path = directory + "/config.json";
  const auto text = ReadTextFile(path);
  // Docker also goes on without a file that it cannot open.
  if (absl::IsNotFound(text.status()) || absl::IsFailedPrecondition(text.status())) return "";
  if (!text.ok()) return absl::InvalidArgumentError(text.status().message());
  const auto config = ParseJson(*text);
  if (!config.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat(path, " is not valid JSON: `docker login` needs it"));
  }
  const std::string registry = ReadImageName(image).registry;
  const std::string server = registry == "docker.io" ? kDockerHub : registry;
  std::string helper = config->TextOf("credsStore");
  for (const auto& [key, own] : config->MembersOf("credHelpers")) {
    if (HostOf(key) == registry) helper = own.text;
  }
  if (!helper.empty()) {
    auto login = AskHelper(helper, server);
    if (!login.ok() || !login->empty()) return login;
  }
  return Written(*config, registry, server);
}

}  // namespace keelson::engine
