#include "cluster/net/ports/relay.h"

#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <asio/io_context.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/steady_timer.hpp>
#include <cerrno>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "cluster/net/ports/client_address.h"
#include "cluster/net/ports/proxy_header.h"
#include "cluster/net/process/socket_stock.h"
#include "cluster/net/socket_address.h"

namespace keelson::net {
namespace {

using std::chrono::milliseconds;
using Socket = asio::posix::stream_descriptor;

// How long a target may be silent before the next one is tried.
constexpr milliseconds kConnectPatience{2000};
// A client waits so long for a service that is just being replaced.
constexpr milliseconds kHoldFor{5000};
constexpr milliseconds kTryAgainAfter{200};

constexpr size_t kBufferBytes = 65536;
// Buffers that one connection may fill before others have their turn.
constexpr int kBuffersPerTurn = 8;

int64_t NowMs() {
  return std::chrono::duration_cast<milliseconds>(
             std::chrono::steady_clock::now().time_since_epoch())
      .count();
}

class Relay : public std::enable_shared_from_this<Relay> {
 public:
  Relay(asio::io_context& loop, RelayOrder order, std::atomic<int>& open)
      : client_{Socket(loop), {}, false},
        server_{Socket(loop), {}, false},
        targets_(std::move(order.targets)),
        proxy_protocol_(order.proxy_protocol),
        shown_address_(order.shown_address),
        open_(open) {
    Watch(client_, order.client);
  }
  ~Relay() { --open_; }

  void Start() {
    if (!client_.socket.is_open()) return;
    connecting_ = std::make_unique<Connecting>(server_.socket.get_executor());
    Connect();
  }

 private:
  struct Side {
    Socket socket;
    std::string held;  // what the other side sent, and this one has no room for yet
    bool finished;     // it has sent all that it will
  };

  // Needed only until a target has answered.
  struct Connecting {
    explicit Connecting(const Socket::executor_type& executor) : timer(executor) {}

    asio::steady_timer timer;
    std::vector<const Target*> tried;
    int64_t give_up_at = NowMs() + kHoldFor.count();
    int attempt = 0;  // what ends an earlier one is void
  };

  // False if the kernel can't watch one more.
  static bool Watch(Side& side, OwnedFd& socket) {
    std::error_code error;
    side.socket.assign(socket.get(), error);
    if (!error) socket.Release();
    return !error;
  }

  void Connect();
  void OnConnected(int attempt);
  void OnFailed();
  void Carry(Side& from, Side& to);
  void Move(Side& from, Side& to);
  void Flush(Side& from, Side& to);
  void Reset(Side& other);
  void Close();

  Side client_, server_;
  const std::shared_ptr<TargetList> targets_;
  TargetUse use_;
  std::unique_ptr<Connecting> connecting_;
  const bool proxy_protocol_;
  const std::optional<Ipv4> shown_address_;
  std::atomic<int>& open_;
};

void Relay::Connect() {
  const int attempt = ++connecting_->attempt;
  use_ = targets_->Choose(connecting_->tried, NowMs());
  if (!use_) {
    if (NowMs() >= connecting_->give_up_at) return Reset(client_);
    connecting_->tried.clear();
    connecting_->timer.expires_after(kTryAgainAfter);
    connecting_->timer.async_wait([self = shared_from_this(), attempt](std::error_code error) {
      if (!error && self->connecting_->attempt == attempt) self->Connect();
    });
    return;
  }
  const SocketAddress address((*use_).address.address, (*use_).address.port);
  OwnedFd socket(::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket.ok()) return Reset(client_);
  // Without its address, an outsider would pass for a neighbour.
  if (shown_address_ && !SendClientAddress(socket.get(), *shown_address_)) return Reset(client_);
  PrepareTcp(socket.get());
  if (::connect(socket.get(), &address.any, address.size) != 0 && errno != EINPROGRESS) {
    return OnFailed();
  }
  if (!Watch(server_, socket)) return Reset(client_);
  connecting_->timer.expires_after(kConnectPatience);
  connecting_->timer.async_wait([self = shared_from_this(), attempt](std::error_code error) {
    if (!error && self->connecting_ != nullptr && self->connecting_->attempt == attempt) {
      self->OnFailed();
    }
  });
  server_.socket.async_wait(Socket::wait_write,
                            [self = shared_from_this(), attempt](std::error_code error) {
                              if (!error) self->OnConnected(attempt);
                            });
}

void Relay::OnConnected(int attempt) {
  if (connecting_ == nullptr || connecting_->attempt != attempt) return;
  int error = 0;
  socklen_t size = sizeof error;
  const int server = server_.socket.native_handle();
  ::getsockopt(server, SOL_SOCKET, SO_ERROR, &error, &size);
  if (error != 0) return OnFailed();
  use_.Answered();
  connecting_.reset();
  if (shown_address_) StopSendingClientAddress(server);
  if (proxy_protocol_) {
    const int client = client_.socket.native_handle();
    const std::string header =
        ProxyHeader(Protocol::kTcp, SocketAddress::PeerOf(client), SocketAddress::LocalOf(client));
    ::send(server, header.data(), header.size(), MSG_NOSIGNAL);
  }
  Carry(server_, client_);
  Move(client_, server_);  // Most clients have sent their request by now.
}

void Relay::OnFailed() {
  use_.Failed(NowMs());
  connecting_->tried.push_back(use_.get());
  ++connecting_->attempt;
  std::error_code ignored;
  if (server_.socket.is_open()) server_.socket.close(ignored);
  Connect();
}

// Waits without a buffer: an idle connection costs little memory.
void Relay::Carry(Side& from, Side& to) {
  from.socket.async_wait(Socket::wait_read,
                         [self = shared_from_this(), &from, &to](std::error_code error) {
                           if (!error) self->Move(from, to);
                         });
}

void Relay::Move(Side& from, Side& to) {
  static thread_local char buffer[kBufferBytes];
  for (int i = 0; i < kBuffersPerTurn; ++i) {
    const ssize_t size = ::recv(from.socket.native_handle(), buffer, sizeof buffer, 0);
    if (size < 0 && errno == EAGAIN) break;
    if (size < 0) return Reset(to);
    if (size == 0) {
      from.finished = true;
      ::shutdown(to.socket.native_handle(), SHUT_WR);
      if (to.finished) Close();
      return;
    }
    ssize_t sent =
        ::send(to.socket.native_handle(), buffer, static_cast<size_t>(size), MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN) return Reset(from);
    sent = std::max<ssize_t>(sent, 0);
    if (sent < size) {
      to.held.assign(buffer + sent, static_cast<size_t>(size - sent));
      return Flush(from, to);
    }
    if (size < static_cast<ssize_t>(sizeof buffer)) break;
  }
  Carry(from, to);
}

// Reads nothing more from `from` until `to` has taken what is held for it.
void Relay::Flush(Side& from, Side& to) {
  to.socket.async_wait(
      Socket::wait_write, [self = shared_from_this(), &from, &to](std::error_code error) {
        if (error) return;
        const ssize_t sent =
            ::send(to.socket.native_handle(), to.held.data(), to.held.size(), MSG_NOSIGNAL);
        if (sent < 0 && errno != EAGAIN) return self->Reset(from);
        to.held.erase(0, static_cast<size_t>(std::max<ssize_t>(sent, 0)));
        if (!to.held.empty()) return self->Flush(from, to);
        std::string().swap(to.held);
        self->Move(from, to);
      });
}

// One side is gone without a proper end, so the other one must not take what it has for the whole.
// But what is still on its way to the other side is not thrown away.
void Relay::Reset(Side& other) {
  int unsent = 0;
  const int socket = other.socket.native_handle();
  if (::ioctl(socket, SIOCOUTQ, &unsent) == 0 && unsent == 0 && other.held.empty()) {
    const linger at_once{1, 0};
    ::setsockopt(socket, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
  }
  Close();
}

void Relay::Close() {
  std::error_code ignored;
  client_.socket.close(ignored);
  server_.socket.close(ignored);
  if (connecting_ != nullptr) connecting_->timer.cancel();
}

}  // namespace

void StartRelay(asio::io_context& loop, RelayOrder order, std::atomic<int>& open) {
  std::make_shared<Relay>(loop, std::move(order), open)->Start();
}

}  // namespace keelson::net
