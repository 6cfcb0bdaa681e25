#include "cluster/net/links/probe_target.h"

#include "absl/strings/str_cat.h"

namespace keelson::net {
namespace {

// Unlike a random one, this address stays valid in the host's neighbour table.
constexpr char kProbeMac[] = "02:4b:ff:ff:ff:fe";
// A bridge without an address of its own takes the lowest one of its ports.
constexpr char kProbePortMac[] = "fe:4b:ff:ff:ff:fe";

}  // namespace

absl::Status CreateProbeTarget(Commands& commands, const Interfaces& interfaces,
                               const ProbeTarget& target) {
  RemoveProbeTarget(commands);
  const std::string outside = absl::StrCat(
      "netns add ", kProbeName, "\nlink add ", kProbeName, " address ", kProbePortMac, " mtu ",
      target.mtu, " type veth peer name eth0 address ", kProbeMac, " mtu ", target.mtu, " netns ",
      kProbeName, "\nlink set ", kProbeName, " master ", interfaces.bridge, " up\n");
  const auto attached = commands.Run({"ip", "-batch", "-"}, outside);
  if (!attached.ok()) return attached.status();
  const std::string inside =
      absl::StrCat("address add ", target.address, "/24 dev eth0\nlink set eth0 up\n",
                   "route add default via ", target.gateway, "\n");
  return commands.Run({"ip", "-netns", kProbeName, "-batch", "-"}, inside).status();
}

void RemoveProbeTarget(Commands& commands) {
  commands.Run({"ip", "link", "del", kProbeName}, "").IgnoreError();
  commands.Run({"ip", "netns", "del", kProbeName}, "").IgnoreError();
}

}  // namespace keelson::net
