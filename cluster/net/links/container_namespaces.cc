#include "cluster/net/links/container_namespaces.h"

#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sched.h>
#include <sys/socket.h>
#include <sys/stat.h>
// The kernel's headers must follow those of the C library.
#include <linux/net_namespace.h>
#include <linux/rtnetlink.h>

#include <filesystem>
#include <optional>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "cluster/net/links/netlink.h"

namespace keelson::net {
namespace {

constexpr char kCannotEnter[] =
    "cannot enter the network namespace of a container to set up its name resolution: give "
    "`kvagent net` the capability CAP_SYS_ADMIN";

std::string NamespacePathOf(pid_t process) { return absl::StrCat("/proc/", process, "/ns/net"); }

ino_t NamespaceInodeOf(pid_t process) {
  struct stat facts {};
  return ::stat(NamespacePathOf(process).c_str(), &facts) == 0 ? facts.st_ino : 0;
}

template <typename Request>
std::string_view BytesOf(const Request& request) {
  return {reinterpret_cast<const char*>(&request), sizeof request};
}

// Returns the bridge's ports that are up at both ends, by the id of the other end's namespace.
std::map<int32_t, int> PortsOf(int netlink, const std::string& bridge) {
  constexpr unsigned kLowerUp = 1 << 16;  // IFF_LOWER_UP, which the C library lacks
  std::map<int32_t, int> ports;
  const auto master = static_cast<int32_t>(::if_nametoindex(bridge.c_str()));
  if (master == 0) return ports;
  const ifinfomsg all{};
  AskNetlink(netlink, RTM_GETLINK, NLM_F_DUMP, BytesOf(all), [&](const NetlinkMessage& message) {
    const auto link = message.As<ifinfomsg>();
    const auto id = message.Number(sizeof link, IFLA_LINK_NETNSID);
    const bool on_bridge = message.Number(sizeof link, IFLA_MASTER) == master;
    // Keelson's own devices lead to no process, and would be searched for again and again.
    if (message.Text(sizeof link, IFLA_IFNAME).starts_with("keelson")) return;
    if (id && on_bridge && (link.ifi_flags & kLowerUp) != 0) ports[*id] = link.ifi_index;
  });
  return ports;
}

std::optional<int32_t> NamespaceIdOf(int netlink, pid_t process) {
  const struct {
    uint32_t family;  // rtgenmsg, padded
    nlattr attribute;
    int32_t value;
  } request{AF_UNSPEC, {sizeof(nlattr) + sizeof(int32_t), NETNSA_PID}, process};
  std::optional<int32_t> id;
  AskNetlink(netlink, RTM_GETNSID, 0, BytesOf(request), [&id](const NetlinkMessage& message) {
    id = message.Number(sizeof(rtgenmsg), NETNSA_NSID);
  });
  return id;
}

std::optional<Ipv4> OwnAddressIn(const Subnet& subnet) {
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) return std::nullopt;
  std::optional<Ipv4> found;
  for (const ifaddrs* one = all; one != nullptr && !found; one = one->ifa_next) {
    if (one->ifa_addr == nullptr || one->ifa_addr->sa_family != AF_INET) continue;
    const Ipv4 address{ntohl(reinterpret_cast<const sockaddr_in*>(one->ifa_addr)->sin_addr.s_addr)};
    if (subnet.Contains(address)) found = address;
  }
  ::freeifaddrs(all);
  return found;
}

// Returns the addresses of the namespace with this id, or none before Linux 4.20.
std::set<Ipv4> AddressesOf(int32_t id) {
  std::set<Ipv4> addresses;
  const auto netlink = OpenNetlink(NETLINK_ROUTE, 0);
  const int on = 1;  // Without strict checks, the kernel ignores the id.
  if (!netlink.ok() ||
      ::setsockopt(netlink->get(), SOL_NETLINK, NETLINK_GET_STRICT_CHK, &on, sizeof on) != 0)
    return addresses;
  ifaddrmsg all{};
  all.ifa_family = AF_INET;
  const std::string request =
      std::string(BytesOf(all)) + MakeAttribute(IFA_TARGET_NETNSID, BytesOf(id));
  AskNetlink(netlink->get(), RTM_GETADDR, NLM_F_DUMP, request, [&](const NetlinkMessage& message) {
    const auto address = message.Number(sizeof all, IFA_LOCAL);
    if (address) addresses.insert(Ipv4{ntohl(static_cast<uint32_t>(*address))});
  });
  return addresses;
}

// After a crash, Docker leaves the devices of its containers to the kernel, which keeps them for
// as long as their connections are closing. Such a device takes the packets of the next container
// with its address. `orphans` are the ports whose namespace has no process.
void RemoveRivals(int netlink, const std::map<int32_t, int>& orphans,
                  const ContainerNamespaces& namespaces, const std::function<void(Ipv4)>& deleted) {
  for (const auto& [id, port] : orphans) {
    for (const Ipv4 address : AddressesOf(id)) {
      const auto successor = namespaces.find(address);
      if (successor == namespaces.end() || successor->second.port < port) continue;
      ifinfomsg link{};
      link.ifi_index = port;
      if (AskNetlink(netlink, RTM_DELLINK, NLM_F_ACK, BytesOf(link), [](const NetlinkMessage&) {}))
        deleted(address);
    }
  }
}

}  // namespace

bool NetworkNamespace::Exists() const { return NamespaceInodeOf(process) == inode; }

bool NetworkNamespace::Enter(const std::function<void()>& work) const {
  const OwnedFd own(::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC));
  const OwnedFd other(::open(NamespacePathOf(process).c_str(), O_RDONLY | O_CLOEXEC));
  struct stat facts {};
  if (!own.ok() || ::fstat(other.get(), &facts) != 0 || facts.st_ino != inode ||
      ::setns(other.get(), CLONE_NEWNET) != 0) {
    return false;
  }
  work();
  const bool returned = ::setns(own.get(), CLONE_NEWNET) == 0;
  KEELSON_CHECK(returned, "a thread returns to the host's network namespace");
  return true;
}

absl::Status UpdateContainerNamespaces(const std::string& bridge, const Subnet& subnet,
                                       ContainerNamespaces& namespaces,
                                       const std::function<void(Ipv4)>& deleted) {
  const auto netlink = OpenNetlink(NETLINK_ROUTE, 0);
  if (!netlink.ok()) return netlink.status();
  std::map<int32_t, int> missing = PortsOf(netlink->get(), bridge);
  std::erase_if(namespaces, [&missing](const auto& known) {
    const auto is_its_port = [&known](const auto& one) { return one.second == known.second.port; };
    return !known.second.Exists() || std::erase_if(missing, is_its_port) == 0;
  });
  absl::Status status;
  // /proc lists the lowest ids first, so a container's main process usually precedes the others.
  std::set<ino_t> seen = {0};
  std::error_code error;
  std::filesystem::directory_iterator entry("/proc", error);
  for (; !error && !missing.empty() && entry != std::filesystem::directory_iterator();
       entry.increment(error)) {
    pid_t process = 0;
    if (!absl::SimpleAtoi(entry->path().filename().string(), &process)) continue;
    const ino_t inode = NamespaceInodeOf(process);
    if (!seen.insert(inode).second) continue;
    const auto id = NamespaceIdOf(netlink->get(), process);
    const auto port = id ? missing.find(*id) : missing.end();
    if (port == missing.end()) continue;
    const NetworkNamespace space{process, inode, port->second};
    std::optional<Ipv4> address;
    const bool entered = space.Enter([&] { address = OwnAddressIn(subnet); });
    if (!entered && !space.Exists()) {
      seen.erase(inode);  // The process has ended, but the namespace may have others.
      continue;
    }
    if (!entered) status = absl::PermissionDeniedError(kCannotEnter);
    if (address) namespaces[*address] = space;
    missing.erase(port);
  }
  if (!error && deleted) RemoveRivals(netlink->get(), missing, namespaces, deleted);
  return status;
}

}  // namespace keelson::net
