#include "cluster/agent/network/host_links.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cstring>

namespace keelson::agent {
namespace {

constexpr int64_t kVxlanOverhead = 50;
constexpr int64_t kDefaultMtu = 1500;
// The smallest packet that every IPv4 host accepts.
constexpr int64_t kMinMtu = 576;

uint32_t BitsOf(const sockaddr* address) {
  return ntohl(reinterpret_cast<const sockaddr_in*>(address)->sin_addr.s_addr);
}

int64_t MtuOf(int socket, const char* name) {
  ifreq request{};
  std::strncpy(request.ifr_name, name, sizeof(request.ifr_name) - 1);
  return ioctl(socket, SIOCGIFMTU, &request) == 0 ? request.ifr_mtu : 0;
}

}  // namespace

std::vector<HostLink> HostLinks() {
  std::vector<HostLink> links;
  ifaddrs* all = nullptr;
  if (getifaddrs(&all) != 0) return links;
  const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
    const bool useful = one->ifa_addr != nullptr && one->ifa_addr->sa_family == AF_INET &&
                        one->ifa_netmask != nullptr && (one->ifa_flags & IFF_LOOPBACK) == 0;
    if (!useful) continue;
    links.push_back({.name = one->ifa_name,
                     .address = {BitsOf(one->ifa_addr)},
                     .prefix = std::popcount(BitsOf(one->ifa_netmask)),
                     .mtu = MtuOf(fd, one->ifa_name)});
  }
  close(fd);
  freeifaddrs(all);
  return links;
}

int64_t MtuBetweenHosts(const std::vector<HostLink>& links, const std::string& address,
                        int64_t configured) {
  const auto link = std::find_if(links.begin(), links.end(), [&address](const HostLink& one) {
    return one.address.Text() == address;
  });
  const int64_t limit = configured > 0 ? configured + kVxlanOverhead : 0;
  if (link == links.end() || link->mtu == 0) return limit;
  return limit > 0 ? std::min(limit, link->mtu) : link->mtu;
}

int64_t MtuBetweenContainers(int64_t between_hosts) {
  return std::max((between_hosts > 0 ? between_hosts : kDefaultMtu) - kVxlanOverhead, kMinMtu);
}

}  // namespace keelson::agent
