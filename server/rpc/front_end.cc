#include "server/rpc/front_end.h"

#include <algorithm>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <optional>
#include <utility>

#include "server/rpc/client_thread.h"
#include "server/rpc/connection.h"
#include "server/rpc/port_acceptor.h"
#include "server/rpc/session_context.h"
#include "server/rpc/socket_transport.h"
#include "server/rpc/tls_port.h"

namespace keelson::server {
namespace {

using StreamSocket = asio::generic::stream_protocol::socket;

std::string PeerOf(const StreamSocket& socket) {
  asio::error_code error;
  const auto endpoint = socket.remote_endpoint(error);
  return error ? std::string() : FormatEndpoint(endpoint);
}

}  // namespace

class FrontEnd::Impl final : public ConnectionHost,
                             public std::enable_shared_from_this<FrontEnd::Impl> {
 public:
  Impl(asio::io_context& loop, FrontEndOptions options, const MethodTable& methods,
       HttpEndpoints& endpoints)
      : loop_(loop), context_(std::move(options), methods, endpoints), timer_(loop) {
    while (threads_.size() < context_.options.client_threads)
      threads_.push_back(
          std::make_unique<ClientThread>(loop, context_.options, methods, endpoints));
  }

  absl::Status Listen(std::string_view endpoint, std::shared_ptr<TlsPort> tls,
                      SessionFactory sessions);
  std::vector<std::string> addresses() const;
  void Adopt(OwnedFd socket, int family, TlsPort* tls);
  void CloseWhere(const std::function<bool(const CallerCertificate&)>& is_ended);
  void FlushDirty();
  void HoldTurnEnd(bool holds);
  bool EndHeldTurn();
  void Shutdown(std::chrono::milliseconds grace, std::function<void()> done);
  void Close();
  FrontEndStats stats() const;

  void MarkDirty(Connection& connection) override;
  void OnClosed(Connection& connection) override;

 private:
  class Grace;

  std::string_view ReasonToRefuse(StreamSocket& socket) const;
  void Adopt(StreamSocket socket, TlsPort* tls, const SessionFactory& sessions);
  void PassToThread(StreamSocket socket, const TlsPort* tls);
  void PostTurnEnd();
  void EndTurn();
  void ArmTimer();
  void CloseConnections();
  void CheckDone();

  asio::io_context& loop_;
  SessionContext context_;
  asio::steady_timer timer_;
  std::optional<DeadlineQueue::Time> armed_;  // what the timer waits for
  std::vector<std::shared_ptr<PortAcceptor>> acceptors_;
  std::vector<std::shared_ptr<Connection>> connections_;
  std::vector<std::shared_ptr<Connection>> dirty_;
  std::vector<std::shared_ptr<Connection>> closed_;  // destroyed at the end of the turn
  std::vector<std::unique_ptr<ClientThread>> threads_;
  std::unique_ptr<Grace> grace_;
  std::function<void()> done_;
  bool turn_end_posted_ = false;
  bool holds_turn_end_ = false;
  bool is_held_end_due_ = false;
};

// The end of a shutdown's patience.
class FrontEnd::Impl::Grace final : private DeadlineQueue::Entry {
 public:
  explicit Grace(Impl& impl) : impl_(impl) {}
  ~Grace() override { impl_.context_.deadlines.Clear(*this); }

  void Shorten(DeadlineQueue::Time at) {
    if (armed() && at_ <= at) return;
    at_ = at;
    impl_.context_.deadlines.Set(*this, at);
  }

 private:
  void OnDeadline() override { impl_.CloseConnections(); }

  Impl& impl_;
  DeadlineQueue::Time at_;
};

absl::Status FrontEnd::Impl::Listen(std::string_view endpoint, std::shared_ptr<TlsPort> tls,
                                    SessionFactory sessions) {
  auto socket = ListeningSocket::Open(loop_, endpoint);
  if (!socket.ok()) return socket.status();
  auto adopt = [this, tls = std::move(tls), sessions = std::move(sessions)](StreamSocket accepted) {
    Adopt(std::move(accepted), tls.get(), sessions);
  };
  acceptors_.push_back(std::make_shared<PortAcceptor>(*std::move(socket), std::move(adopt)));
  acceptors_.back()->Accept();
  return absl::OkStatus();
}

std::vector<std::string> FrontEnd::Impl::addresses() const {
  std::vector<std::string> result;
  for (const auto& acceptor : acceptors_) result.push_back(acceptor->address());
  return result;
}

// Why a connection that was just accepted must be closed, or "".
std::string_view FrontEnd::Impl::ReasonToRefuse(StreamSocket& socket) const {
  const FrontEndOptions& options = context_.options;
  if (stats().connections_open >= options.max_connections) return "too many connections are open";
  if (TakesReservedFile(socket.native_handle(), options.sockets_of)) {
    return "too many files are open; raise the limit (ulimit -n, LimitNOFILE)";
  }
  return "";
}

void FrontEnd::Impl::Adopt(StreamSocket socket, TlsPort* tls, const SessionFactory& sessions) {
  if (const std::string_view reason = ReasonToRefuse(socket); !reason.empty()) {
    ++context_.stats.connections_refused;
    if (context_.options.on_trouble) context_.options.on_trouble(PeerOf(socket), reason);
    return;
  }
  if (!threads_.empty() && !sessions) return PassToThread(std::move(socket), tls);
  ++context_.stats.connections_accepted;
  std::shared_ptr<Transport> transport = std::make_shared<SocketTransport>(std::move(socket));
  if (tls != nullptr) transport = tls->Wrap(std::move(transport));
  auto connection = std::make_shared<Connection>(context_, *this, std::move(transport), sessions);
  connection->index = connections_.size();
  connections_.push_back(connection);
  connection->Start();
  PostTurnEnd();
}

void FrontEnd::Impl::PassToThread(StreamSocket socket, const TlsPort* tls) {
  const auto thread = std::min_element(threads_.begin(), threads_.end(), [](auto& a, auto& b) {
    return a->stats().connections_open < b->stats().connections_open;
  });
  asio::error_code error;
  const int family = socket.local_endpoint(error).protocol().family();
  (*thread)->Adopt(OwnedFd(socket.release(error)), family, tls);
}

void FrontEnd::Impl::Adopt(OwnedFd socket, int family, TlsPort* tls) {
  PostTurnEnd();
  StreamSocket own(loop_);
  asio::error_code error;
  own.assign({family, 0}, socket.get(), error);
  if (error) {
    ++context_.stats.connections_refused;
    return;
  }
  (void)socket.Release();
  Adopt(std::move(own), tls, nullptr);
}

void FrontEnd::Impl::MarkDirty(Connection& connection) {
  dirty_.push_back(connections_[connection.index]);
  PostTurnEnd();
}

void FrontEnd::Impl::OnClosed(Connection& connection) {
  const size_t index = connection.index;
  closed_.push_back(std::move(connections_[index]));
  if (index + 1 < connections_.size()) {
    connections_[index] = std::move(connections_.back());
    connections_[index]->index = index;
  }
  connections_.pop_back();
  PostTurnEnd();
}

// Posted behind the handlers that are ready now, so all that they queue leaves together.
void FrontEnd::Impl::PostTurnEnd() {
  is_held_end_due_ = holds_turn_end_;
  if (holds_turn_end_ || std::exchange(turn_end_posted_, true)) return;
  asio::post(loop_, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->EndTurn();
  });
}

void FrontEnd::Impl::HoldTurnEnd(bool holds) {
  holds_turn_end_ = false;
  if (is_held_end_due_) PostTurnEnd();
  holds_turn_end_ = holds;
}

bool FrontEnd::Impl::EndHeldTurn() {
  if (!std::exchange(is_held_end_due_, false) || turn_end_posted_) return false;
  EndTurn();
  return true;
}

void FrontEnd::Impl::EndTurn() {
  turn_end_posted_ = false;
  FlushDirty();
  closed_.clear();
  ArmTimer();
  if (context_.options.on_turn_end) context_.options.on_turn_end(stats());
  CheckDone();
}

void FrontEnd::Impl::FlushDirty() {
  // What becomes dirty meanwhile has its turn later, so that nobody is starved.
  for (const auto& connection : std::exchange(dirty_, {})) connection->Flush();
  for (const auto& thread : threads_) thread->Flush();
}

void FrontEnd::Impl::ArmTimer() {
  const auto next = context_.deadlines.Next();
  if (!next || (armed_ && *armed_ <= *next)) return;
  armed_ = next;
  timer_.expires_after(*next - context_.Now());
  timer_.async_wait([weak = weak_from_this()](const asio::error_code& error) {
    const auto self = weak.lock();
    if (!self || error) return;
    self->armed_.reset();
    self->context_.deadlines.Expire(self->context_.Now());
    self->EndTurn();
  });
}

void FrontEnd::Impl::Shutdown(std::chrono::milliseconds grace, std::function<void()> done) {
  acceptors_.clear();
  if (!grace_) {
    done_ = std::move(done);
    grace_ = std::make_unique<Grace>(*this);
    for (const auto& connection : std::vector(connections_)) connection->Drain();
  }
  for (const auto& thread : threads_) thread->Shutdown(grace, [this] { PostTurnEnd(); });
  grace_->Shorten(context_.Now() + grace);
  PostTurnEnd();
}

void FrontEnd::Impl::CloseConnections() {
  for (const auto& connection : std::vector(connections_)) connection->Close();
}

void FrontEnd::Impl::CloseWhere(const std::function<bool(const CallerCertificate&)>& is_ended) {
  for (const auto& thread : threads_) thread->CloseWhere(is_ended);
  for (const auto& connection : std::vector(connections_)) {
    const auto certificate = connection->certificate();
    if (certificate != nullptr && is_ended(*certificate)) connection->Close();
  }
}

void FrontEnd::Impl::CheckDone() {
  if (!grace_ || stats().connections_open > 0) return;
  if (const auto done = std::exchange(done_, nullptr)) done();
}

void FrontEnd::Impl::Close() {
  acceptors_.clear();
  std::exchange(threads_, {}).clear();
  CloseConnections();
  dirty_.clear();
  closed_.clear();
  grace_.reset();
  timer_.cancel();
}

FrontEndStats FrontEnd::Impl::stats() const {
  FrontEndStats stats = context_.stats;
  stats.connections_open = connections_.size();
  for (const auto& thread : threads_) stats.Add(thread->stats());
  return stats;
}

FrontEnd::FrontEnd(asio::io_context& loop, FrontEndOptions options, const MethodTable& methods,
                   HttpEndpoints& endpoints)
    : impl_(std::make_shared<Impl>(loop, std::move(options), methods, endpoints)) {}

FrontEnd::~FrontEnd() { impl_->Close(); }

absl::Status FrontEnd::Listen(std::string_view endpoint, std::shared_ptr<TlsPort> tls,
                              SessionFactory sessions) {
  return impl_->Listen(endpoint, std::move(tls), std::move(sessions));
}

void FrontEnd::Adopt(OwnedFd socket, int family, TlsPort* tls) {
  impl_->Adopt(std::move(socket), family, tls);
}

void FrontEnd::CloseWhere(const std::function<bool(const CallerCertificate&)>& is_ended) {
  impl_->CloseWhere(is_ended);
}

std::vector<std::string> FrontEnd::addresses() const { return impl_->addresses(); }

void FrontEnd::FlushDirty() { impl_->FlushDirty(); }

void FrontEnd::HoldTurnEnd(bool holds) { impl_->HoldTurnEnd(holds); }

bool FrontEnd::EndHeldTurn() { return impl_->EndHeldTurn(); }

void FrontEnd::Shutdown(std::chrono::milliseconds grace, std::function<void()> done) {
  impl_->Shutdown(grace, std::move(done));
}

FrontEndStats FrontEnd::stats() const { return impl_->stats(); }

}  // namespace keelson::server
