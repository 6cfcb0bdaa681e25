#include "cluster/ingress/arp.h"

#include <arpa/inet.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <netinet/if_ether.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"

namespace keelson::ingress {

absl::StatusOr<ArpSocket> ArpSocket::Open() {
  OwnedFd opened(socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, htons(ETH_P_ARP)));
  if (!opened.ok()) return absl::ErrnoToStatus(errno, "cannot open a socket for ARP");
  return ArpSocket(std::move(opened));
}

std::optional<ArpSocket::Mac> ArpSocket::MacOf(const std::string& device) const {
  ifreq request{};
  device.copy(request.ifr_name, IFNAMSIZ - 1);
  if (ioctl(socket_.get(), SIOCGIFHWADDR, &request) != 0) return std::nullopt;
  Mac mac{};
  std::memcpy(mac.data(), request.ifr_hwaddr.sa_data, mac.size());
  return mac;
}

absl::Status ArpSocket::Announce(net::Ipv4 address, const std::string& device) const {
  return Request(address, address, device);
}

absl::Status ArpSocket::Probe(net::Ipv4 address, const std::string& device) const {
  return Request(net::Ipv4(), address, device);
}

absl::Status ArpSocket::Request(net::Ipv4 sender, net::Ipv4 target,
                                const std::string& device) const {
  const std::optional<Mac> mac = MacOf(device);
  if (!mac) return absl::NotFoundError("there is no device " + device);
  ether_arp packet{};
  packet.ea_hdr = {htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN, sizeof(in_addr),
                   htons(ARPOP_REQUEST)};
  const uint32_t from = htonl(sender.bits), to = htonl(target.bits);
  std::ranges::copy(*mac, packet.arp_sha);
  std::memcpy(packet.arp_spa, &from, sizeof(from));
  std::memcpy(packet.arp_tpa, &to, sizeof(to));

  sockaddr_ll all{};
  all.sll_family = AF_PACKET;
  all.sll_protocol = htons(ETH_P_ARP);
  all.sll_ifindex = static_cast<int>(if_nametoindex(device.c_str()));
  all.sll_halen = ETH_ALEN;
  std::fill_n(all.sll_addr, ETH_ALEN, 0xff);
  if (sendto(socket_.get(), &packet, sizeof(packet), 0, reinterpret_cast<const sockaddr*>(&all),
             sizeof(all)) < 0)
    return absl::ErrnoToStatus(errno, "cannot send ARP on " + device);
  return absl::OkStatus();
}

std::set<ArpSocket::Claim> ArpSocket::TakeClaims() const {
  constexpr int kMaxPackets = 1000;
  std::set<Claim> heard;
  for (int i = 0; i < kMaxPackets; ++i) {
    ether_arp packet{};
    sockaddr_ll from{};
    socklen_t size = sizeof(from);
    if (recvfrom(socket_.get(), &packet, sizeof(packet), 0, reinterpret_cast<sockaddr*>(&from),
                 &size) < 0)
      break;
    std::array<char, IF_NAMESIZE> device{};
    const bool is_request = packet.ea_hdr.ar_op == htons(ARPOP_REQUEST);
    if ((is_request && !std::ranges::equal(packet.arp_spa, packet.arp_tpa)) ||
        if_indextoname(static_cast<unsigned>(from.sll_ifindex), device.data()) == nullptr ||
        MacOf(device.data()) == std::to_array(packet.arp_sha))
      continue;
    uint32_t bits = 0;
    std::memcpy(&bits, packet.arp_spa, sizeof(bits));
    heard.insert({net::Ipv4{ntohl(bits)}.Text(), device.data(), is_request});
  }
  return heard;
}

std::string ArpSocket::YieldingRules(const std::map<std::string, std::string>& devices) const {
  const auto hex = [](std::string* out, unsigned char byte) {
    absl::StrAppendFormat(out, "%02x", byte);
  };
  std::string rules;
  for (const auto& [address, device] : devices) {
    const std::optional<Mac> mac = MacOf(device);
    if (!mac) continue;
    absl::StrAppendFormat(&rules,
                          "    iif %d arp operation request arp saddr ip %s arp daddr ip %s "
                          "arp saddr ether != %s update @taken { arp saddr ip }\n",
                          if_nametoindex(device.c_str()), address, address,
                          absl::StrJoin(*mac, ":", hex));
  }
  return absl::StrCat(R"(table arp keelson_entries {
  set taken { type ipv4_addr; flags dynamic, timeout; timeout 4s; }
  chain output { type filter hook output priority 0; arp saddr ip @taken drop; }
  chain input {
    type filter hook input priority 0;
)",
                      rules, "  }\n}\n");
}

}  // namespace keelson::ingress
