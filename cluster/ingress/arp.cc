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
  const std::optional<Mac> mac = MacOf(device);
  if (!mac) return absl::NotFoundError("there is no device " + device);
  ether_arp packet{};
  packet.ea_hdr = {htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN, sizeof(in_addr),
                   htons(ARPOP_REQUEST)};
  const uint32_t bits = htonl(address.bits);
  std::ranges::copy(*mac, packet.arp_sha);
  std::memcpy(packet.arp_spa, &bits, sizeof(bits));
  std::memcpy(packet.arp_tpa, &bits, sizeof(bits));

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

std::set<std::pair<std::string, std::string>> ArpSocket::TakeAnnouncements() const {
  constexpr int kMaxPackets = 1000;
  std::set<std::pair<std::string, std::string>> heard;
  for (int i = 0; i < kMaxPackets; ++i) {
    ether_arp packet{};
    sockaddr_ll from{};
    socklen_t size = sizeof(from);
    if (recvfrom(socket_.get(), &packet, sizeof(packet), 0, reinterpret_cast<sockaddr*>(&from),
                 &size) < 0)
      break;
    std::array<char, IF_NAMESIZE> device{};
    if (packet.ea_hdr.ar_op != htons(ARPOP_REQUEST) ||
        !std::ranges::equal(packet.arp_spa, packet.arp_tpa) ||
        if_indextoname(static_cast<unsigned>(from.sll_ifindex), device.data()) == nullptr ||
        MacOf(device.data()) == std::to_array(packet.arp_sha))
      continue;
    uint32_t bits = 0;
    std::memcpy(&bits, packet.arp_spa, sizeof(bits));
    heard.emplace(net::Ipv4{ntohl(bits)}.Text(), device.data());
  }
  return heard;
}

}  // namespace keelson::ingress
