#include "server/peer/dialer.h"

#include <asio/local/stream_protocol.hpp>
#include <utility>

#include "absl/status/status.h"
#include "server/loop/host_resolver.h"
#include "server/peer/tcp_stream.h"

namespace keelson::server {

using asio::ip::tcp;

Dialer::Dialer(AsioLoop& loop, Duration dead_after)
    : loop_(loop), dead_after_(dead_after), socket_(loop.context()) {}

void Dialer::Start(PeerUrl url, Duration timeout, Done done) {
  url_ = std::move(url);
  done_ = std::move(done);
  timeout_ = timeout;
  if (!url_.path.empty()) {
    endpoints_.emplace_back(asio::local::stream_protocol::endpoint(url_.path));
    return ConnectTo({});
  }
  std::error_code not_an_address;
  const asio::ip::address address = asio::ip::make_address(url_.host, not_an_address);
  if (not_an_address) return Resolve();
  ConnectTo({address});
}

void Dialer::Resolve() {
  HostResolver& resolver = HostResolver::Of(loop_);
  if (const auto& known = resolver.LastKnown(url_.host); !known.empty()) {
    timer_ = loop_.After(timeout_, [self = shared_from_this(), known] { self->ConnectTo(known); });
  }
  resolver.Resolve(url_.host, [self = shared_from_this(), &resolver](const auto& result) {
    if (self->done_ == nullptr || self->tried_ > 0) return;
    const auto& known = resolver.LastKnown(self->url_.host);
    if (result.ok() || !known.empty()) return self->ConnectTo(known);
    self->Fail(absl::UnavailableError(result.status().message()));
  });
}

void Dialer::ConnectTo(const std::vector<asio::ip::address>& addresses) {
  for (const auto& address : addresses) endpoints_.emplace_back(tcp::endpoint(address, url_.port));
  ConnectNext(absl::UnavailableError("the host has no address"));
}

void Dialer::ConnectNext(absl::Status last_error) {
  if (tried_ == endpoints_.size()) return Fail(std::move(last_error));
  loop_.Cancel(timer_);
  timer_ = loop_.After(timeout_, [self = shared_from_this()] {
    self->ConnectNext(absl::DeadlineExceededError("timeout while connecting"));
  });

  std::error_code ignored;
  socket_.close(ignored);
  const Endpoint& endpoint = endpoints_[tried_++];
  socket_.async_connect(endpoint, [self = shared_from_this(),
                                   attempt = tried_](const std::error_code& error) {
    if (self->done_ == nullptr || attempt != self->tried_) return;
    if (error) return self->ConnectNext(absl::UnavailableError(error.message()));
    self->loop_.Cancel(self->timer_);
    std::exchange(self->done_, nullptr)(MakeTcpStream(std::move(self->socket_), self->dead_after_));
  });
}

void Dialer::Fail(absl::Status status) {
  Done done = std::exchange(done_, nullptr);
  Cancel();
  if (done != nullptr) done(std::move(status));
}

void Dialer::Cancel() {
  done_ = nullptr;
  loop_.Cancel(timer_);
  std::error_code ignored;
  socket_.close(ignored);
}

}  // namespace keelson::server
