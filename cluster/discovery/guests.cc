#include "cluster/discovery/guests.h"

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/files.h"
#include "base/try.h"
#include "cluster/agent/network/host_subnet.h"
#include "cluster/drivers/engine/network_api.h"

namespace keelson::discovery {
namespace {

constexpr char kAliasInfix[] = ".keelson-net.";

absl::Status RefusalFor(const engine::Container& container, const std::string& reason) {
  return absl::FailedPreconditionError(container.name + " " + reason);
}

}  // namespace

std::vector<model::Guest> GuestsOf(const engine::ForeignContainer& container,
                                   const net::Subnet& subnet) {
  std::vector<model::Guest> guests;
  for (const auto& [network, endpoint] : container.endpoints) {
    const auto address = net::Ipv4::Parse(endpoint.address);
    if (!address || !subnet.Contains(*address)) continue;
    model::Guest guest{container.name, network, endpoint.address};
    const bool is_attached = network == agent::kOverlayNetwork;
    if (!is_attached) guest.names.push_back(container.name);
    for (const std::string& alias : endpoint.aliases) {
      const std::vector<std::string> sides = absl::StrSplit(alias, absl::MaxSplits(kAliasInfix, 1));
      if (is_attached && sides.size() == 2) guest.network = sides[1];
      // The engine adds the short id as an alias.
      if (is_attached ? sides.size() == 2 : alias != container.id.substr(0, 12))
        guest.names.push_back(sides[0]);
    }
    if (!guest.names.empty()) guests.push_back(std::move(guest));
  }
  return guests;
}

std::vector<std::string> EngineNameserversOf(int64_t process) {
  constexpr std::string_view kLocalAddress = ": 0B00007F:";
  std::vector<std::string> servers;
  for (const char* protocol : {"udp", "tcp"}) {
    const std::string table =
        ReadFileContent(absl::StrCat("/proc/", process, "/net/", protocol)).value_or("");
    const size_t at = table.find(kLocalAddress);
    uint32_t port = 0;
    if (at != std::string::npos &&
        absl::SimpleHexAtoi(table.substr(at + kLocalAddress.size(), 4), &port))
      servers.push_back(absl::StrCat("127.0.0.11:", port));
  }
  return servers;
}

absl::Status AttachGuest(const engine::Docker& docker, const net::Subnet& subnet,
                         model::Guest guest) {
  KEELSON_TRY_VALUE(container, docker.Run(engine::InspectForeignContainer(guest.container)));
  if (engine::IsManaged(container.labels))
    return RefusalFor(container,
                      "belongs to an application; change `networks` in its compose file");
  if (container.run != engine::Container::Run::kRunning)
    return RefusalFor(container, "does not run");
  if (guest.names.empty()) guest.names = {container.name};
  if (const auto known = GuestsOf(container, subnet); !known.empty()) {
    if (known[0].network == guest.network && absl::c_is_permutation(known[0].names, guest.names))
      return absl::OkStatus();
    return RefusalFor(container, "is already in " + known[0].network + "; detach it first");
  }
  engine::EndpointSettings endpoint{agent::kOverlayNetwork, guest.address};
  for (const std::string& name : guest.names)
    endpoint.aliases.push_back(absl::StrCat(name, kAliasInfix, guest.network));
  return docker.Run(engine::ConnectContainer(container.id, endpoint)).status();
}

absl::Status DetachGuest(const engine::Docker& docker, const net::Subnet& subnet,
                         const model::Guest& guest) {
  KEELSON_TRY_VALUE(container, docker.Run(engine::InspectForeignContainer(guest.container)));
  const auto is_meant = [&guest](const model::Guest& one) { return one.network == guest.network; };
  if (absl::c_none_of(GuestsOf(container, subnet), is_meant))
    return RefusalFor(container, "is not attached to " + guest.network);
  const std::string network =
      container.networks.contains(agent::kOverlayNetwork) ? agent::kOverlayNetwork : guest.network;
  return docker.Run(engine::DisconnectContainer(container.id, network)).status();
}

}  // namespace keelson::discovery
