#include "kvctl/setup/gateway.h"

#include <algorithm>
#include <ostream>

#include "base/escape.h"
#include "base/try.h"
#include "kvctl/cli/settings.h"
#include "kvctl/cli/ssh_route.h"

namespace keelson::kvctl {
namespace {

absl::Status StartDetour(const setup::SshRoute& route, const Environment& environment) {
  if (route.machines.empty()) return absl::OkStatus();
  const auto warn = [err = environment.err](const std::string& line) {
    *err << "kvctl: " + EscapeMessage(line) + "\n" << std::flush;
  };
  KEELSON_TRY_VALUE(detour, setup::OpenSshGateway(route, warn));
  client::SetDetour(std::move(detour));
  return absl::OkStatus();
}

absl::StatusOr<setup::SshRoute> SshRouteFor(const Command& command, const ParsedFlags& flags) {
  if (command.name == "login") return SshRouteOfLogin(flags);
  // init ignores the saved route, and probes the machines itself.
  if (command.name == "init") return ReadSshRoute(flags, /*identity=*/"");
  if (!command.asks_members) return setup::SshRoute();
  KEELSON_TRY_VALUE(route, ReadSshRoute(flags, IdentityOf(flags)));
  if (route.machines.empty() || !IdentityOf(flags).empty()) return route;
  return absl::InvalidArgumentError("--via needs the certificate of `kvctl init` or `kvctl login`");
}

}  // namespace

absl::Status OpenGatewayFor(const Command& command, const ParsedFlags& flags,
                            const Environment& environment) {
  KEELSON_TRY_VALUE(route, SshRouteFor(command, flags));
  return StartDetour(route, environment);
}

absl::Status UseRoute(const Invocation& invocation, const std::string& identity,
                      const std::vector<std::string>& machines) {
  if (identity.empty()) return absl::OkStatus();
  KEELSON_TRY_VALUE(route, ReadSshRoute(invocation.flags(), identity));
  const bool has_jump_host =
      client::HasDetour() &&
      std::ranges::find_first_of(route.machines, machines) == route.machines.end();
  if (!has_jump_host) route.machines = machines;
  if (!machines.empty() && !client::HasDetour()) {
    if (invocation.flags().String("via") == "none") {
      return absl::FailedPreconditionError(
          "this computer cannot reach the machines on TCP 2379 and 7600; open the ports, or omit "
          "--via none");
    }
    invocation.err() << "This computer cannot reach the machines on TCP 2379 and 7600, so kvctl "
                        "connects through SSH from now on\n";
    KEELSON_TRY(StartDetour(route, invocation.environment()));
  }
  if (invocation.flags().String("via") == "none") return absl::OkStatus();
  return SaveSshRoute(identity, route);
}

}  // namespace keelson::kvctl
