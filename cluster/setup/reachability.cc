#include "cluster/setup/reachability.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <map>

#include "absl/strings/str_cat.h"
#include "base/os.h"
#include "base/try.h"
#include "client/keelson/detour.h"
#include "cluster/control/hosts/hosts.h"
#include "cluster/model/public_address.h"

namespace keelson::setup {
namespace {

constexpr std::array<uint16_t, 2> kPortsForUsers = {2379, 7600};

// Returns 0 or an errno value.
int ConnectFromHere(net::Ipv4 address, uint16_t port) {
  constexpr int kTimeoutMillis = 3000;
  const OwnedFd probe = os::Socket(AF_INET, SOCK_STREAM);
  if (!probe.ok()) return errno;
  fcntl(probe.get(), F_SETFL, O_NONBLOCK);
  sockaddr_in target{};
  target.sin_family = AF_INET;
  target.sin_port = htons(port);
  target.sin_addr.s_addr = htonl(address.bits);
  if (connect(probe.get(), reinterpret_cast<sockaddr*>(&target), sizeof target) == 0) return 0;
  if (errno != EINPROGRESS) return errno;

  pollfd pending{probe.get(), POLLOUT, 0};
  int error = ETIMEDOUT;
  socklen_t size = sizeof error;
  if (poll(&pending, 1, kTimeoutMillis) > 0) {
    getsockopt(probe.get(), SOL_SOCKET, SO_ERROR, &error, &size);
  }
  return error;
}

bool NeedsSsh(const Machine& machine) {
  if (!machine.named || !machine.ssh || machine.behind_nat) return false;
  if (machine.reached_directly) return !*machine.reached_directly;
  // The checks have not opened the ports, so a refusal may come from the machine itself.
  return std::ranges::any_of(kPortsForUsers, [&machine](uint16_t port) {
    const int error = ConnectFromHere(machine.place.address, port);
    return error == ECONNREFUSED ? machine.facts.listeners.contains({"tcp", port}) : error != 0;
  });
}

bool IsInRange(net::Ipv4 address, const char* range) {
  const auto subnet = net::Subnet::Parse(range);
  return subnet && subnet->Contains(address);
}

absl::Status LabelPublicAddress(const Context& context, const client::Client& client,
                                const std::string& host, const std::string& address) {
  const control::Context store{.client = client,
                               .now = {},
                               .random = {},
                               .agents = absl::UnimplementedError("a label needs no agent")};
  std::string stored;
  const auto edit = [&](model::HostSettings& settings) {
    stored = settings.labels.emplace(model::kPublicAddressLabel, address).first->second;
  };
  KEELSON_TRY(control::EditHostSettings(store, host, edit).Get().status());
  context.progress(absl::StrCat(host, ": point your domains to its public address ", stored));
  if (stored == address) return absl::OkStatus();
  context.progress(absl::StrCat("If that address has changed, run `kvctl node label ", host, " ",
                                model::kPublicAddressLabel, "=", address, "`."));
  return absl::OkStatus();
}

}  // namespace

absl::Status ProbeFromHere(Machine& machine) {
  if (!machine.named || !machine.ssh || machine.behind_nat) return absl::OkStatus();
  const net::Ipv4 address = machine.place.address;
  const bool direct = std::ranges::all_of(
      kPortsForUsers, [address](uint16_t port) { return ConnectFromHere(address, port) == 0; });
  machine.reached_directly = direct;
  // An open gateway may be another machine, so this one need not forward.
  if (direct || client::HasDetour()) return absl::OkStatus();
  for (const uint16_t port : kPortsForUsers) {
    if (machine.ssh->ForwardsTo(absl::StrCat(address.Text(), ":", port))) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "this computer cannot reach ", machine.label(), " (", address.Text(), ") on TCP ", port,
        " through SSH; set `AllowTcpForwarding local` in the machine's sshd_config, or open TCP "
        "2379 and 7600 to this computer"));
  }
  return absl::OkStatus();
}

absl::Status ChooseRoute(const Context& context, const Fleet& fleet) {
  std::vector<std::string> machines;
  if (client::HasDetour() || std::ranges::any_of(fleet, NeedsSsh)) {
    // A lost machine comes last, so that it delays no command.
    for (const bool connected : {true, false}) {
      for (const Machine& one : fleet) {
        if (one.leaving || one.behind_nat || (one.ssh != nullptr) != connected) continue;
        machines.push_back(one.destination.ssh);
      }
    }
  }
  std::vector<std::string> leaving;
  for (const Machine& one : fleet) {
    if (one.leaving) leaving.push_back(one.destination.ssh);
  }
  return context.use_route(context.identity, machines, leaving);
}

bool IsPublicAddress(const Machine& machine, net::Ipv4 dialed) {
  if (machine.behind_nat || dialed == machine.place.address || IsInRange(dialed, "127.0.0.0/8")) {
    return false;
  }
  // A private address of the machine itself belongs to a VPN or to a network for administration.
  constexpr std::array kPrivate = {"10.0.0.0/8", "100.64.0.0/10", "172.16.0.0/12",
                                   "192.168.0.0/16"};
  return std::ranges::count(machine.facts.addresses, dialed) == 0 ||
         std::ranges::none_of(kPrivate,
                              [dialed](const char* range) { return IsInRange(dialed, range); });
}

absl::Status LabelPublicAddresses(const Context& context, const client::Client& client,
                                  const Fleet& fleet) {
  std::multimap<net::Ipv4, const Machine*> machines;
  for (const Machine& machine : fleet) {
    if (!machine.ssh) continue;
    if (const auto dialed = machine.ssh->DialedAddress()) machines.emplace(*dialed, &machine);
  }
  for (const auto& [dialed, machine] : machines) {
    // An address that machines share is that of a router, which forwards single ports.
    if (!machine->named || machines.count(dialed) > 1 || !IsPublicAddress(*machine, dialed))
      continue;
    KEELSON_TRY(LabelPublicAddress(context, client, machine->place.name, dialed.Text()));
  }
  return absl::OkStatus();
}

}  // namespace keelson::setup
