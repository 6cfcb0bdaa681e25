#include "cluster/net/ports/udp_port.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <chrono>
#include <cstring>
#include <random>
#include <utility>

#include "cluster/net/ports/client_address.h"
#include "cluster/net/ports/proxy_header.h"

namespace keelson::net {
namespace {

using std::chrono::steady_clock;

// A client that neither sends nor gets anything for so long begins anew.
constexpr std::chrono::seconds kIdleFlow{90};
constexpr std::chrono::seconds kSweepEvery{10};
// Each flow takes one of the host's 28,000 ephemeral ports. A further client replaces the one that
// has been idle for longest.
constexpr size_t kMaxFlows = 8192;
constexpr int kDatagramsPerTurn = 64;
constexpr size_t kMostBytes = 65536;

int64_t SteadyMs() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(
             steady_clock::now().time_since_epoch())
      .count();
}

// The host's address that a client spoke to, in the kernel's form: an answer must come from there.
struct alignas(cmsghdr) LocalAddress {
  char bytes[CMSG_SPACE(sizeof(in6_pktinfo))];
};

// Returns no socket if the host has no file descriptor or no port left.
OwnedFd ConnectToTarget(const TargetAddress& address) {
  const SocketAddress target(address.address, address.port);
  OwnedFd socket(::socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket.ok() || ::connect(socket.get(), &target.any, target.size) != 0) return OwnedFd();
  // Without this option, Linux reports a closed port, but not an unreachable host.
  const int on = 1;
  ::setsockopt(socket.get(), IPPROTO_IP, IP_RECVERR, &on, sizeof on);
  return socket;
}

}  // namespace

struct UdpPort::Datagram {
  SocketAddress client;
  LocalAddress local{};
  size_t local_size = 0;
  char* data = nullptr;
  size_t size = 0;

  // False if nothing waits in the socket.
  bool Receive(int socket) {
    static char buffer[kMostBytes];
    iovec part{buffer, sizeof buffer};
    msghdr message{};
    message.msg_name = &client.any;
    message.msg_namelen = sizeof(sockaddr_in6);
    message.msg_iov = &part;
    message.msg_iovlen = 1;
    message.msg_control = &local;
    message.msg_controllen = sizeof local;
    const ssize_t got = ::recvmsg(socket, &message, 0);
    if (got < 0) return false;
    client.size = message.msg_namelen;
    local_size = message.msg_controllen;
    data = buffer;
    size = static_cast<size_t>(got);
    ForgetInterface(message);
    return true;
  }

  // Where the client sent it. The socket itself may be bound to all addresses.
  SocketAddress Server(int socket) const {
    SocketAddress server = SocketAddress::LocalOf(socket);
    if (local_size == 0) return server;
    const auto* const header = reinterpret_cast<const cmsghdr*>(local.bytes);
    if (header->cmsg_level == IPPROTO_IP) {
      server.v4.sin_addr = reinterpret_cast<const in_pktinfo*>(CMSG_DATA(header))->ipi_addr;
    } else {
      server.v6.sin6_addr = reinterpret_cast<const in6_pktinfo*>(CMSG_DATA(header))->ipi6_addr;
    }
    return server;
  }

  // The answer's way is the kernel's to choose, which may be another than the question's.
  void ForgetInterface(msghdr& message) {
    cmsghdr* const header = CMSG_FIRSTHDR(&message);
    if (header == nullptr) return;
    if (header->cmsg_level == IPPROTO_IP && header->cmsg_type == IP_PKTINFO) {
      reinterpret_cast<in_pktinfo*>(CMSG_DATA(header))->ipi_ifindex = 0;
    } else if (header->cmsg_level == IPPROTO_IPV6 && header->cmsg_type == IPV6_PKTINFO) {
      auto* const info = reinterpret_cast<in6_pktinfo*>(CMSG_DATA(header));
      if (!IN6_IS_ADDR_LINKLOCAL(&info->ipi6_addr)) info->ipi6_ifindex = 0;
    }
  }
};

struct UdpPort::Flow {
  Datagram first;  // its addresses
  TargetUse use;
  std::unique_ptr<WatchedSocket> socket;
  steady_clock::time_point last_used = steady_clock::now();
  std::list<Flow*>::iterator in_use_order;
};

UdpPort::UdpPort(asio::io_context& loop, OwnedFd socket, std::shared_ptr<TargetList> targets,
                 ShownFor shown_for)
    : loop_(loop),
      targets_(std::move(targets)),
      shown_for_(std::move(shown_for)),
      flow_number_(static_cast<uint16_t>(std::random_device()())),
      sweep_(loop, [this] { Sweep(); }),
      socket_(loop, std::move(socket), [this] { ReadClients(); }) {
  sweep_.SetIn(kSweepEvery);
}

UdpPort::~UdpPort() = default;

void UdpPort::ReadClients() {
  Datagram datagram;
  for (int i = 0; i < kDatagramsPerTurn && datagram.Receive(socket_.fd()); ++i) Deliver(datagram);
}

void UdpPort::Deliver(const Datagram& datagram) {
  const auto known = flows_.find(std::string(datagram.client.bytes()));
  Flow* flow = known != flows_.end() ? known->second.get() : nullptr;
  if (flow != nullptr && targets_->HasReplaced(flow->use.get()))
    Close(*std::exchange(flow, nullptr));
  if (flow == nullptr) flow = Open(datagram);
  if (flow == nullptr) return;
  Touch(*flow);
  std::string header;
  if (proxy_protocol_) {
    header = ProxyHeader(Protocol::kUdp, datagram.client, datagram.Server(socket_.fd()));
  }
  iovec parts[] = {{header.data(), header.size()}, {datagram.data, datagram.size}};
  msghdr message{};
  message.msg_iov = parts;
  message.msg_iovlen = 2;
  // The network may lose it as well: clients of UDP ask again.
  if (::sendmsg(flow->socket->fd(), &message, MSG_NOSIGNAL) < 0) OnTargetError(*flow, errno);
}

UdpPort::Flow* UdpPort::Open(const Datagram& datagram) {
  auto flow = std::make_unique<Flow>();
  flow->first = datagram;
  flow->use = targets_->Choose({}, SteadyMs());
  if (!flow->use) return nullptr;
  if (flows_.size() >= kMaxFlows) Close(*by_use_.front());
  OwnedFd socket = ConnectToTarget((*flow->use).address);
  if (!socket.ok() && !by_use_.empty()) {
    Close(*by_use_.front());
    socket = ConnectToTarget((*flow->use).address);
  }
  if (!socket.ok()) return nullptr;
  if (++flow_number_ == 0) ++flow_number_;
  const std::optional<Ipv4> shown = shown_for_(datagram.client);
  // Without its address, an outsider would pass for a neighbour.
  if (shown && !SendClientAddress(socket.get(), *shown, flow_number_)) return nullptr;
  const std::string client(datagram.client.bytes());
  flow->socket = std::make_unique<WatchedSocket>(loop_, std::move(socket),
                                                 [this, client] { ReadTarget(client); });
  flow->in_use_order = by_use_.insert(by_use_.end(), flow.get());
  return (flows_[client] = std::move(flow)).get();
}

void UdpPort::ReadTarget(const std::string& client) {
  static char buffer[kMostBytes];
  Flow& flow = *flows_.at(client);
  for (int i = 0; i < kDatagramsPerTurn; ++i) {
    const ssize_t size = ::recv(flow.socket->fd(), buffer, sizeof buffer, 0);
    if (size < 0 && errno == EAGAIN) return;
    if (size < 0) return OnTargetError(flow, errno);
    Touch(flow);
    iovec part{buffer, static_cast<size_t>(size)};
    msghdr message{};
    message.msg_name = &flow.first.client.any;
    message.msg_namelen = flow.first.client.size;
    message.msg_iov = &part;
    message.msg_iovlen = 1;
    message.msg_control = flow.first.local_size > 0 ? &flow.first.local : nullptr;
    message.msg_controllen = flow.first.local_size;
    ::sendmsg(socket_.fd(), &message, MSG_NOSIGNAL);
  }
}

void UdpPort::OnTargetError(Flow& flow, int error) {
  if (error == EMSGSIZE || error == EAGAIN || error == ENOBUFS) {
    // Only one datagram is lost. A queued error would wake the loop again and again.
    msghdr queued{};
    while (::recvmsg(flow.socket->fd(), &queued, MSG_ERRQUEUE) >= 0) {
    }
    return;
  }
  // The client's next datagram may find another target.
  flow.use.Failed(SteadyMs());
  Close(flow);
}

void UdpPort::Touch(Flow& flow) {
  flow.last_used = steady_clock::now();
  by_use_.splice(by_use_.end(), by_use_, flow.in_use_order);
}

void UdpPort::Close(Flow& flow) {
  by_use_.erase(flow.in_use_order);
  flows_.erase(std::string(flow.first.client.bytes()));
}

void UdpPort::Sweep() {
  const steady_clock::time_point oldest = steady_clock::now() - kIdleFlow;
  while (!by_use_.empty() && by_use_.front()->last_used < oldest) Close(*by_use_.front());
  sweep_.SetIn(kSweepEvery);
}

}  // namespace keelson::net
