#include "server/rpc/client_thread.h"

#include <pthread.h>

#include <utility>

#include "server/rpc/tls_port.h"

namespace keelson::server {

ClientThread::ClientThread(asio::io_context& main, const FrontEndOptions& options,
                           const MethodTable& methods, HttpEndpoints& endpoints)
    : relay_{.to_main = std::make_shared<Mailbox>(thread_.loop().context(), main),
             .to_thread = std::make_shared<Mailbox>(main, thread_.loop().context()),
             .options = options},
      methods_(relay_, methods),
      endpoints_(relay_, endpoints),
      front_end_(std::make_unique<FrontEnd>(thread_.loop().context(), OwnOptions(), methods_,
                                            endpoints_)) {
  thread_.loop().Post([] { ::pthread_setname_np(::pthread_self(), "kvd-client"); });
  thread_.Start();
}

ClientThread::~ClientThread() {
  relay_.closing = true;
  relay_.to_main->SetLimited(false);
  thread_.Stop();
  if (handshakes_ != nullptr) handshakes_->Stop();
  // This thread now plays both parts, so that the open calls hear of their end.
  front_end_.reset();
  relay_.to_main->Flush();
  relay_.to_main->Receive();
  Flush();
}

FrontEndOptions ClientThread::OwnOptions() {
  FrontEndOptions options = relay_.options;
  options.client_threads = 0;
  options.call_times = nullptr;
  options.on_trouble = OnMain(options.on_trouble);
  options.on_turn_end = [this](const FrontEndStats& stats) { stats_.Set(stats); };
  return options;
}

ClientThread::Report ClientThread::OnMain(const Report& report) const {
  if (!report) return nullptr;
  return [this, report](std::string_view peer, std::string_view reason) {
    relay_.to_main->Send(std::bind_front(report, std::string(peer), std::string(reason)),
                         Relay::kRequestOverhead);
  };
}

std::shared_ptr<TlsPort> ClientThread::OwnPort(const TlsPort& port) {
  std::shared_ptr<TlsPort>& own = ports_[&port];
  if (own != nullptr) return own;
  if (handshakes_ == nullptr) {
    handshakes_ = std::make_unique<ThreadedLoop>();
    handshakes_->Start();
  }
  own = std::make_shared<TlsPort>();
  own->context = port.context;
  own->plain_too = port.plain_too;
  own->by_certificates = port.by_certificates;
  own->on_refused = OnMain(port.on_refused);
  own->run_beside = [this](std::function<void()> work, std::function<void()> done) {
    handshakes_->loop().Post([this, work = std::move(work), done = std::move(done)]() mutable {
      work();
      thread_.loop().Post(std::move(done));
    });
  };
  return own;
}

void ClientThread::Adopt(OwnedFd socket, int family, const TlsPort* tls) {
  ++adopted_;
  relay_.to_thread->Send([this, socket = std::make_shared<OwnedFd>(std::move(socket)), family,
                          port = tls != nullptr ? OwnPort(*tls) : nullptr] {
    front_end_->Adopt(std::move(*socket), family, port.get());
  });
}

void ClientThread::CloseWhere(const std::function<bool(const CallerCertificate&)>& is_ended) {
  // The responses so far leave first: one of them may confirm the revocation.
  Flush();
  relay_.to_main->SetLimited(false);
  thread_.RunAndWait([this, &is_ended] {
    relay_.to_thread->Receive();
    front_end_->FlushDirty();
    front_end_->CloseWhere(is_ended);
  });
  relay_.to_main->SetLimited(true);
}

void ClientThread::Shutdown(std::chrono::milliseconds grace, const std::function<void()>& done) {
  relay_.to_thread->Send([this, grace, done] {
    front_end_->Shutdown(grace, [this, done] { relay_.to_main->Send(done); });
  });
}

FrontEndStats ClientThread::stats() const {
  FrontEndStats stats = stats_.Get();
  stats.connections_open += adopted_ - stats.connections_accepted - stats.connections_refused;
  return stats;
}

}  // namespace keelson::server
