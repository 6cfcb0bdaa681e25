#include "kvctl/cli/ssh_route.h"

#include <algorithm>
#include <filesystem>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/atomic_file.h"
#include "base/bounded_read.h"
#include "base/files.h"
#include "base/try.h"
#include "kvctl/cli/settings.h"

namespace keelson::kvctl {
namespace {

std::string SshRouteFile(const std::string& identity) { return identity + "/via"; }

absl::Status AppendSavedRoute(const std::string& path, setup::SshRoute* route) {
  if (std::error_code error; !std::filesystem::exists(path, error)) return absl::OkStatus();
  KEELSON_TRY_VALUE(text, ReadTextFile(path));
  for (absl::string_view line : absl::StrSplit(text, '\n', absl::SkipWhitespace())) {
    line = absl::StripAsciiWhitespace(line);
    if (line.front() == '#') continue;
    const absl::string_view keyword = line.substr(0, line.find_first_of(" \t"));
    const std::string value(absl::StripAsciiWhitespace(line.substr(keyword.size())));
    if (keyword == "machine" && !value.empty()) {
      route->machines.push_back(value);
    } else if (keyword == "option" && !value.empty()) {
      if (std::ranges::count(route->options, value) == 0) route->options.push_back(value);
    } else {
      return absl::InvalidArgumentError(absl::StrCat(
          path, ": '", line, "' is neither `machine [USER@]HOST[:PORT]` nor `option NAME=VALUE`"));
    }
  }
  return absl::OkStatus();
}

// Later commands run in other directories. ssh itself expands ~, % and $.
std::string WithAbsoluteFile(const std::string& option) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(option, absl::MaxSplits('=', 1));
  const auto& [name, value] = parts;
  if (!absl::EndsWithIgnoreCase(name, "File") || value.empty() || value == "none" ||
      absl::StrContains("/~%$\"", value[0])) {
    return option;
  }
  std::error_code error;
  const std::string path = std::filesystem::absolute(value, error).string();
  return error ? option : absl::StrCat(name, "=\"", path, "\"");
}

}  // namespace

absl::StatusOr<setup::SshRoute> ReadSshRoute(const ParsedFlags& flags,
                                             const std::string& identity) {
  setup::SshRoute route;
  if (flags.Has("ssh-option")) {
    for (const std::string& option : flags.List("ssh-option"))
      route.options.push_back(WithAbsoluteFile(option));
  }
  if (!identity.empty()) KEELSON_TRY(AppendSavedRoute(SshRouteFile(identity), &route));
  const std::string& via = flags.String("via");
  if (via.empty()) return route;
  route.machines.clear();
  if (via == "none") return route;
  for (const absl::string_view machine : absl::StrSplit(via, ','))
    route.machines.emplace_back(machine);
  return route;
}

absl::StatusOr<setup::SshRoute> SshRouteOfLogin(const ParsedFlags& flags,
                                                const Environment& environment) {
  const bool in_environment = environment.variables.contains("KVCTL_ENDPOINTS") ||
                              environment.variables.contains("KVCTL_DISCOVERY_SRV");
  // --context overrides those variables.
  const bool names_members = flags.Given("endpoints") || flags.Given("discovery-srv") ||
                             (in_environment && !flags.Given("context"));
  return ReadSshRoute(flags, names_members ? "" : IdentityOf(flags));
}

absl::Status SaveSshRoute(const std::string& identity, const setup::SshRoute& route) {
  const std::string path = SshRouteFile(identity);
  if (route.machines.empty()) {
    std::error_code error;
    if (std::filesystem::exists(path, error)) std::filesystem::remove(path, error);
    if (!error) return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrCat("cannot remove ", path, ": ", error.message()));
  }
  std::string text;
  for (const std::string& machine : route.machines)
    absl::StrAppend(&text, "machine ", machine, "\n");
  for (const std::string& option : route.options) absl::StrAppend(&text, "option ", option, "\n");
  KEELSON_TRY(CreatePrivateDirectory(identity));
  return WriteFileAtomically(path, text);
}

absl::Status StartSavedRouteAt(const std::string& identity, const std::string& machine) {
  setup::SshRoute route;
  KEELSON_TRY(AppendSavedRoute(SshRouteFile(identity), &route));
  std::rotate(route.machines.begin(), std::ranges::find(route.machines, machine),
              route.machines.end());
  return SaveSshRoute(identity, route);
}

}  // namespace keelson::kvctl
