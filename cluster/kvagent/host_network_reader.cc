#include "cluster/kvagent/host_network_reader.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <bit>
#include <fstream>
#include <sstream>

#include "absl/strings/strip.h"
#include "base/owned_fd.h"
#include "cluster/net/dns/resolv_conf.h"

namespace keelson::agent {
namespace {

// A file that is missing counts as empty.
std::string TextOfFile(const char* path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

net::Ipv4 Ipv4Of(const sockaddr* address) {
  return {ntohl(reinterpret_cast<const sockaddr_in*>(address)->sin_addr.s_addr)};
}

// Returns the address from which this host reaches the first of `endpoints` that it has a route to,
// or "" if there is none.
std::string AddressTowards(const std::vector<std::string>& endpoints) {
  for (absl::string_view rest : endpoints) {
    (void)(absl::ConsumePrefix(&rest, "https://") || absl::ConsumePrefix(&rest, "http://"));
    const std::string host(rest.substr(0, rest.rfind(':')));
    addrinfo hints{};
    hints.ai_family = AF_INET;
    hints.ai_socktype = SOCK_DGRAM;
    addrinfo* found = nullptr;
    if (getaddrinfo(host.c_str(), "9", &hints, &found) != 0) continue;
    const OwnedFd probe(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    // Connecting a datagram socket sends nothing.
    const bool routed = connect(probe.get(), found->ai_addr, found->ai_addrlen) == 0;
    freeaddrinfo(found);
    if (routed) return net::SocketAddress::LocalOf(probe.get()).ip();
  }
  return "";
}

// Appends each address of the host, and the network around it.
void AddOwnAddresses(std::vector<std::string>& addresses, std::vector<OtherNetwork>& networks) {
  ifaddrs* all = nullptr;
  if (getifaddrs(&all) != 0) return;
  for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
    if (one->ifa_addr == nullptr || one->ifa_addr->sa_family != AF_INET) continue;
    const net::Ipv4 address = Ipv4Of(one->ifa_addr);
    const int prefix = std::popcount(Ipv4Of(one->ifa_netmask).bits);
    addresses.push_back(address.Text());
    networks.push_back({one->ifa_name, net::Subnet::Around(address, prefix)});
    networks.push_back({one->ifa_name, {address, 32}});
  }
  freeifaddrs(all);
}

}  // namespace

HostNetworkReader::HostNetworkReader(const AgentFlags& flags)
    : flags_(flags), first_address_(flags.address) {}

HostNetwork HostNetworkReader::Read() {
  HostNetwork host{.address = first_address_, .nameservers = flags_.nameservers};
  if (host.nameservers.empty()) {
    host.nameservers = net::ParseResolvConf(TextOfFile("/etc/resolv.conf")).nameservers;
  }
  std::vector<std::string> addresses;
  AddOwnAddresses(addresses, host.others);
  for (OtherNetwork& route : ReadRoutes(TextOfFile("/proc/net/route"))) {
    host.others.push_back(std::move(route));
  }
  std::erase_if(host.others, [](const auto& other) { return other.device.starts_with("keelson"); });
  const auto has = [&addresses](const std::string& address) {
    return std::find(addresses.begin(), addresses.end(), address) != addresses.end();
  };
  if (flags_.address.empty() && !has(first_address_)) {
    // The endpoints may be names, so they are not looked up while nothing changes.
    const bool changed = host.others != last_.others || !has(last_.address);
    host.address = changed ? AddressTowards(flags_.endpoints) : "";
    if (host.address.empty()) host.address = last_.address;
    if (first_address_.empty()) first_address_ = host.address;
  }
  host.has_address = has(host.address);
  last_ = host;
  return host;
}

}  // namespace keelson::agent
