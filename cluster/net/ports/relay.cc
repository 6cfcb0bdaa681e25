#include "cluster/net/ports/relay.h"

#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <utility>

#include "cluster/net/ports/client_address.h"
#include "cluster/net/ports/proxy_header.h"
#include "cluster/net/process/socket_stock.h"
#include "cluster/net/socket_address.h"

namespace keelson::net {
namespace {

// How long a target may be silent before the next one is tried.
constexpr int64_t kConnectPatience = 2000;
// A client waits so long for a service that is just being replaced.
constexpr int64_t kHoldFor = 5000;
constexpr int64_t kTryAgainAfter = 200;

constexpr size_t kBufferBytes = 65536;
// Buffers that one connection may fill before others have their turn.
constexpr int kBuffersPerTurn = 8;

void EnableTcpOption(const OwnedFd& socket, int option) {
  constexpr int kOn = 1;
  ::setsockopt(socket.get(), IPPROTO_TCP, option, &kOn, sizeof kOn);
}

void ResetOnClose(const OwnedFd& socket) {
  constexpr linger kAtOnce{1, 0};
  ::setsockopt(socket.get(), SOL_SOCKET, SO_LINGER, &kAtOnce, sizeof kAtOnce);
}

}  // namespace

int64_t RelayNow() {
  const auto uptime = std::chrono::steady_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(uptime).count();
}

Relay::Relay(RelayOrder order, int epoll, uint64_t id)
    : epoll_(epoll),
      id_(id),
      client_{.socket = std::move(order.client)},
      targets_(std::move(order.targets)),
      shown_address_(order.shown_address),
      connecting_(std::make_unique<Connecting>()) {
  connecting_->give_up_at = RelayNow() + kHoldFor;
  if (order.proxy_protocol) {
    const int client = client_.socket.get();
    server_.held =
        ProxyHeader(Protocol::kTcp, SocketAddress::PeerOf(client), SocketAddress::LocalOf(client));
  }
  if (ReadFirstBytes() && Watch(client_, 0)) {
    Connect();
  } else {
    Close();
  }
}

// Most clients have sent their request by now. Returns false if the client is gone.
bool Relay::ReadFirstBytes() {
  char buffer[4096];
  const ssize_t size = ::recv(client_.socket.get(), buffer, sizeof buffer, 0);
  if (size > 0) server_.held.append(buffer, static_cast<size_t>(size));
  return size >= 0 || errno == EAGAIN;
}

// False if the kernel can't watch one more.
bool Relay::Watch(const Side& side, uint16_t number) const {
  epoll_event event{.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLPRI | EPOLLET,
                    .data = {.u64 = id_ << kSocketBits | number}};
  return ::epoll_ctl(epoll_, EPOLL_CTL_ADD, side.socket.get(), &event) == 0;
}

void Relay::Connect() {
  while ((use_ = targets_->Choose(connecting_->tried, RelayNow()))) {
    server_.socket = OwnedFd(::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!server_.socket.ok()) return Reset(client_);
    // Without its address, an outsider would pass for a neighbour.
    if (shown_address_ && !SendClientAddress(server_.socket.get(), *shown_address_))
      return Reset(client_);
    EnableTcpOption(server_.socket, TCP_NODELAY);
    // On a socket that connects, this lets the first data carry the handshake's last ACK.
    if (!server_.held.empty()) EnableTcpOption(server_.socket, TCP_DEFER_ACCEPT);
    const SocketAddress address((*use_).address.address, (*use_).address.port);
    if (::connect(server_.socket.get(), &address.any, address.size) == 0 || errno == EINPROGRESS) {
      deadline_ = RelayNow() + kConnectPatience;
      if (++attempt_ == 0 || !Watch(server_, attempt_)) Reset(client_);
      return;
    }
    NoteFailure();
  }
  if (RelayNow() >= connecting_->give_up_at) return Reset(client_);
  connecting_->tried.clear();
  deadline_ = RelayNow() + kTryAgainAfter;
}

void Relay::NoteFailure() {
  use_.Failed(RelayNow());
  connecting_->tried.push_back(use_.get());
  server_.socket = OwnedFd();
}

void Relay::OnConnected() {
  use_.Answered();
  connecting_.reset();
  if (shown_address_) StopSendingClientAddress(server_.socket.get());
}

void Relay::OnDeadline() {
  deadline_.reset();
  // Most connections have ended by now, and have saved the calls for their keep-alives.
  if (connecting_ == nullptr) return PrepareTcp(server_.socket.get());
  if (server_.socket.ok()) NoteFailure();
  Connect();
}

void Relay::OnEvents(uint64_t token, uint32_t events) {
  const auto number = static_cast<uint16_t>(token);
  if (number != 0 && (number != attempt_ || !server_.socket.ok())) return;
  const bool has_failed = (events & (EPOLLERR | EPOLLHUP)) != 0;
  if (number != 0 && connecting_ != nullptr) {
    if (has_failed) {
      NoteFailure();
      return Connect();
    }
    OnConnected();
  }
  Side& side = number == 0 ? client_ : server_;
  side.ends |= (events & (EPOLLRDHUP | EPOLLERR)) == EPOLLRDHUP;
  // A read also stops short at the mark of urgent data.
  side.must_drain |= side.ends || has_failed || (events & EPOLLPRI) != 0;
  side.readable |= side.must_drain || (events & EPOLLIN) != 0;
  side.writable |= has_failed || (events & EPOLLOUT) != 0;
  if (connecting_ == nullptr) Resume();
}

// A server that refuses an upload responds and resets, so its response must be read first.
void Relay::Resume() {
  Move(server_, client_);
  if (!is_closed()) Move(client_, server_);
}

bool Relay::TakeResumption() { return std::exchange(needs_resumption_, false); }

// The buffer belongs to the thread, so an idle connection costs little memory.
void Relay::Move(Side& from, Side& to) {
  static thread_local char buffer[kBufferBytes];
  if (!Flush(from, to)) return;
  for (int i = 0; from.readable && !from.finished; ++i) {
    if (i == kBuffersPerTurn) {
      needs_resumption_ = true;
      return;
    }
    const ssize_t size = ::recv(from.socket.get(), buffer, sizeof buffer, 0);
    if (size < 0 && errno != EAGAIN) return Reset(to);
    from.readable = size > 0 && (from.must_drain || size == static_cast<ssize_t>(sizeof buffer));
    if (size < 0) return;
    if (size == 0) {
      from.finished = true;
      if (to.finished) return Close();
      ::shutdown(to.socket.get(), SHUT_WR);
      return;
    }
    // If the end follows at once, the last data and the FIN share a packet.
    const int flags = MSG_NOSIGNAL | (from.ends ? MSG_MORE : 0);
    const ssize_t sent = ::send(to.socket.get(), buffer, static_cast<size_t>(size), flags);
    if (sent < 0 && errno != EAGAIN) return Reset(from);
    if (sent == size) continue;
    to.held.assign(buffer + std::max<ssize_t>(sent, 0), buffer + size);
    to.writable = false;
    return;
  }
}

// Returns true if `to` has taken all that is held for it. Until then, `from` is not read.
bool Relay::Flush(Side& from, Side& to) {
  if (to.held.empty()) return true;
  if (!to.writable) return false;
  const ssize_t sent = ::send(to.socket.get(), to.held.data(), to.held.size(), MSG_NOSIGNAL);
  if (sent < 0 && errno != EAGAIN) {
    Reset(from);
    return false;
  }
  to.held.erase(0, static_cast<size_t>(std::max<ssize_t>(sent, 0)));
  to.writable = to.held.empty();
  if (to.held.empty()) std::string().swap(to.held);
  return to.held.empty();
}

void Relay::ResetIfServedBy(const std::set<Ipv4>& containers) {
  // A container that has finished may be gone while a slow client still reads its response.
  if (connecting_ != nullptr || server_.ends || !containers.contains((*use_).address.address))
    return;
  use_.Failed(RelayNow());
  ResetOnClose(client_.socket);
  ResetOnClose(server_.socket);
  Close();
}

// One side is gone without a proper end, so the other one must not take what it has for the whole.
// But what is still on its way to the other side is not thrown away.
void Relay::Reset(Side& other) {
  EnableTcpOption(other.socket, TCP_NODELAY);  // This sends what MSG_MORE has held back.
  int unsent = 0;
  if (::ioctl(other.socket.get(), SIOCOUTQ, &unsent) == 0 && unsent == 0 && other.held.empty())
    ResetOnClose(other.socket);
  Close();
}

void Relay::Close() {
  client_.socket = OwnedFd();
  server_.socket = OwnedFd();
  deadline_.reset();
}

}  // namespace keelson::net
