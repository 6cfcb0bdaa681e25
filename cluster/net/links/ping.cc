#include "cluster/net/links/ping.h"

#include <arpa/inet.h>
#include <netinet/ip.h>
#include <netinet/ip_icmp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <optional>

#include "base/owned_fd.h"

namespace keelson::net {
namespace {

// RFC 1071. The payload consists of zeros, and adds nothing to the sum.
uint16_t ChecksumOf(const icmphdr& header) {
  uint16_t words[sizeof(header) / 2];
  std::memcpy(words, &header, sizeof(header));
  uint32_t sum = 0;
  for (const uint16_t word : words) sum += word;
  while (sum > UINT16_MAX) sum = (sum & UINT16_MAX) + (sum >> 16);
  return static_cast<uint16_t>(~sum);
}

// Each request has its own id. Connection tracking drops the second packet of a new flow if it
// arrives in one batch with the first.
uint16_t EchoId(uint16_t call, uint16_t sequence) { return static_cast<uint16_t>(call + sequence); }

// Returns false if the request could not even leave, as without a route.
bool SendEcho(int socket, const Echo& echo, uint16_t id, uint16_t sequence) {
  sockaddr_in to{};
  to.sin_family = AF_INET;
  if (inet_pton(AF_INET, echo.address.c_str(), &to.sin_addr) != 1) return false;
  icmphdr header{};
  header.type = ICMP_ECHO;
  header.un.echo.id = EchoId(id, sequence);
  header.un.echo.sequence = sequence;
  header.checksum = ChecksumOf(header);
  const size_t size = std::clamp<size_t>(echo.size, sizeof(iphdr) + sizeof(header), IP_MAXPACKET);
  std::string packet(size - sizeof(iphdr), '\0');
  std::memcpy(packet.data(), &header, sizeof(header));
  return ::sendto(socket, packet.data(), packet.size(), 0, reinterpret_cast<const sockaddr*>(&to),
                  sizeof(to)) >= 0;
}

// A raw socket receives every ICMP packet of the host. Returns the sequence number of a reply.
std::optional<uint16_t> ReceiveReply(int socket, uint16_t id) {
  unsigned char packet[128];
  const ssize_t size = ::recv(socket, packet, sizeof(packet), 0);
  if (size <= 0) return std::nullopt;
  const size_t offset = size_t{4} * (packet[0] & 0x0fU);
  icmphdr header{};
  if (static_cast<size_t>(size) < offset + sizeof(header)) return std::nullopt;
  std::memcpy(&header, packet + offset, sizeof(header));
  if (header.type != ICMP_ECHOREPLY || header.un.echo.id != EchoId(id, header.un.echo.sequence))
    return std::nullopt;
  return header.un.echo.sequence;
}

}  // namespace

absl::StatusOr<std::vector<bool>> Ping(const std::vector<Echo>& echoes,
                                       std::chrono::milliseconds timeout) {
  using Clock = std::chrono::steady_clock;
  const OwnedFd socket(::socket(AF_INET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_ICMP));
  if (!socket.ok()) return absl::ErrnoToStatus(errno, "can't open a socket for pings");
  // Each call has another id, so that a late reply is not counted by the next one.
  const auto id = static_cast<uint16_t>(Clock::now().time_since_epoch().count() >> 10);
  size_t pending = 0;
  for (size_t i = 0; i < echoes.size(); ++i) {
    if (SendEcho(socket.get(), echoes[i], id, static_cast<uint16_t>(i))) ++pending;
  }
  std::vector<bool> answered(echoes.size());
  const Clock::time_point deadline = Clock::now() + timeout;
  while (pending > 0) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now());
    // Replies that have arrived count even if this thread wakes up late, but a flood must end.
    if (left < -timeout) break;
    pollfd waiting{.fd = socket.get(), .events = POLLIN, .revents = 0};
    if (::poll(&waiting, 1, static_cast<int>(std::max<int64_t>(left.count(), 0))) == 0) break;
    const std::optional<uint16_t> sequence = ReceiveReply(socket.get(), id);
    if (!sequence || *sequence >= answered.size() || answered[*sequence]) continue;
    answered[*sequence] = true;
    --pending;
  }
  return answered;
}

}  // namespace keelson::net
