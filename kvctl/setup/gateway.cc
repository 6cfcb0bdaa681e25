#include "kvctl/setup/gateway.h"

#include <algorithm>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "base/escape.h"
#include "base/try.h"
#include "cluster/setup/destination.h"
#include "kvctl/cli/settings.h"
#include "kvctl/cli/ssh_route.h"

namespace keelson::kvctl {
namespace {

absl::StatusOr<setup::OpenedGateway> StartDetour(setup::GatewayOptions options,
                                                 const Environment& environment) {
  options.warn = [err = environment.err](const std::string& line) {
    *err << "kvctl: " + EscapeMessage(line) + "\n" << std::flush;
  };
  KEELSON_TRY_VALUE(gateway, setup::OpenSshGateway(std::move(options)));
  client::SetDetour(gateway.detour);
  return gateway;
}

absl::StatusOr<setup::SshRoute> SshRouteFor(const Command& command, const ParsedFlags& flags,
                                            const Environment& environment) {
  if (command.name == "login") return SshRouteOfLogin(flags, environment);
  // init ignores the saved route, and probes the machines itself.
  if (command.name == "init") return ReadSshRoute(flags, /*identity=*/"");
  if (!command.asks_members) return setup::SshRoute();
  KEELSON_TRY_VALUE(route, ReadSshRoute(flags, IdentityOf(flags)));
  if (route.machines.empty() || !IdentityOf(flags).empty()) return route;
  return absl::InvalidArgumentError("--via needs the certificate of `kvctl init` or `kvctl login`");
}

std::string AddressOfMember(const std::string& endpoint) {
  return std::string(absl::StripSuffix(absl::StripPrefix(endpoint, "https://"), "/"));
}

// Other endpoints belong to another store, such as one on this computer.
std::vector<std::string> MembersWithTls(const std::vector<std::string>& endpoints) {
  std::vector<std::string> members;
  for (const std::string& endpoint : endpoints) {
    if (endpoint.starts_with("http://") || endpoint.starts_with("unix:") ||
        endpoint.starts_with("unixs:")) {
      continue;
    }
    members.push_back(AddressOfMember(endpoint));
  }
  return members;
}

// The command goes on, because the members may be starting, and a rollback needs none of them.
void WarnOfUnreachedMembers(const std::string& machine, const std::vector<std::string>& members,
                            std::ostream& err) {
  err << EscapeMessage(absl::StrCat("kvctl: ", machine, " reaches no member at ",
                                    absl::StrJoin(members, ", "))) +
             "\nThe members are down, or these are public addresses, which a machine behind NAT or "
             "a firewall may not reach. Through SSH, pass the members' private addresses as "
             "--endpoints; `hostname -I` on a member prints its own.\n"
      << std::flush;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> OpenGatewayFor(const Command& command,
                                                        const ParsedFlags& flags,
                                                        std::vector<std::string> endpoints,
                                                        const Environment& environment) {
  KEELSON_TRY_VALUE(route, SshRouteFor(command, flags, environment));
  if (route.machines.empty()) return endpoints;
  const bool is_saved = flags.String("via").empty();
  setup::GatewayOptions options{.route = route, .probe_timeout = flags.Duration("dial-timeout")};
  if (command.name != "init") {
    options.members = MembersWithTls(endpoints);
    if (options.members.empty() && is_saved) return endpoints;
    if (options.members.empty())
      return absl::InvalidArgumentError("--via needs endpoints of the form https://HOST:PORT");
  }
  KEELSON_TRY_VALUE(gateway, StartDetour(options, environment));
  if (!options.members.empty() && gateway.responding.empty())
    WarnOfUnreachedMembers(route.machines[gateway.machine], options.members, *environment.err);

  // The order only saves time, and the directory may be read-only.
  if (is_saved && gateway.machine > 0)
    StartSavedRouteAt(IdentityOf(flags), route.machines[gateway.machine]).IgnoreError();
  if (flags.Given("endpoints")) return endpoints;
  std::stable_partition(endpoints.begin(), endpoints.end(), [&](const std::string& endpoint) {
    return gateway.responding.contains(AddressOfMember(endpoint));
  });
  return endpoints;
}

absl::Status UseRoute(const Invocation& invocation, const std::string& identity,
                      const std::vector<std::string>& machines,
                      const std::vector<std::string>& leaving) {
  if (identity.empty()) return absl::OkStatus();
  KEELSON_TRY_VALUE(route, ReadSshRoute(invocation.flags(), identity));
  const auto names_any_of = [&route](const std::vector<std::string>& others) {
    return std::ranges::any_of(route.machines, [&others](const std::string& machine) {
      const auto destination = setup::ParseDestination(machine);
      return destination.ok() && std::ranges::count(others, destination->ssh) > 0;
    });
  };
  const bool has_jump_host =
      client::HasDetour() && !names_any_of(machines) && !names_any_of(leaving);
  if (!has_jump_host) route.machines = machines;
  if (!machines.empty() && !client::HasDetour()) {
    if (invocation.flags().String("via") == "none") {
      return absl::FailedPreconditionError(
          "this computer cannot reach the machines on TCP 2379 and 7600; open the ports, or omit "
          "--via none");
    }
    invocation.err() << "This computer cannot reach the machines on TCP 2379 and 7600, so kvctl "
                        "connects through SSH from now on\n";
    KEELSON_TRY(StartDetour({.route = route}, invocation.environment()).status());
  }
  if (invocation.flags().String("via") == "none") return absl::OkStatus();
  return SaveSshRoute(identity, route);
}

}  // namespace keelson::kvctl
