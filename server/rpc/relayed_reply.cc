// The stand-in for an HTTP request of a client thread.
#include <string>
#include <utility>

#include "server/rpc/relay.h"

namespace keelson::server {
namespace {

// The methods of HttpReply run on the main loop.
class RelayedReply final : public HttpReply, public std::enable_shared_from_this<RelayedReply> {
 public:
  RelayedReply(Relay& relay, std::shared_ptr<HttpReply> real, AccountPtr account)
      : relay_(relay), account_(std::move(account)), real_(std::move(real)) {}

  // On the client thread.
  void Listen() {
    // The events do not own the stand-in, because a reply may keep them after its end.
    const std::weak_ptr<RelayedReply> weak = itself_ = shared_from_this();
    const auto event = [&weak](void (RelayedReply::*method)()) {
      return [weak, method] {
        if (const auto self = weak.lock(); self && self->real_) (*self.*method)();
      };
    };
    real_->SetEvents({.on_end = event(&RelayedReply::OnClientGone),
                      .on_writable = event(&RelayedReply::OnWritable)});
  }

  void SetEvents(Events events) override {
    if (open_) events_ = std::move(events);
  }
  void Respond(HttpResponse response) override {
    const auto hold = HoldRelayed(account_, response.body.size());
    OnThread(
        [this, hold, all = std::move(response)]() mutable { Release()->Respond(std::move(all)); });
    Close();
  }
  void Begin(HttpResponse head) override {
    OnThread([this, head = std::move(head)]() mutable { real_->Begin(std::move(head)); });
  }
  void Write(std::string bytes) override {
    const size_t size = bytes.size();
    sent_.Add(size);
    OnThread([this, size, bytes = std::move(bytes)]() mutable {
      real_->Write(std::move(bytes));
      Confirm(size);
    });
  }
  void End() override {
    OnThread([this] { Release()->End(); });
    Close();
  }
  size_t pending_bytes() const override { return open_ ? sent_.pending() : 0; }

 private:
  void OnThread(Mailbox::Task task) {
    if (!open_) return;
    relay_.to_thread->Send([self = shared_from_this(), task = std::move(task)] {
      if (self->real_ != nullptr) task();
    });
  }

  // The events go later, because the caller may be running inside one of them.
  void Close() {
    if (!std::exchange(open_, false)) return;
    relay_.to_thread->RunBeforeFlush([self = shared_from_this()] { self->events_ = {}; });
  }

  // The remaining methods run on the client thread.
  std::shared_ptr<HttpReply> Release() {
    itself_ = nullptr;
    return std::exchange(real_, nullptr);
  }

  void OnClientGone() {
    Release();
    relay_.to_main->Send([self = shared_from_this()] {
      const Events events = std::exchange(self->events_, {});
      if (std::exchange(self->open_, false) && events.on_end) events.on_end();
    });
  }

  void OnWritable() { Confirm(0); }

  void Confirm(size_t queued) {
    const size_t bytes = sent_.Queued(queued, real_->pending_bytes());
    if (bytes == 0) return;
    relay_.to_main->Send([this, self = shared_from_this(), bytes] {
      if (open_ && sent_.Confirm(bytes) && events_.on_writable) events_.on_writable();
    });
  }

  Relay& relay_;
  const AccountPtr account_;
  RelayedBytes sent_;

  // These belong to the client thread, and are null once the response has ended.
  std::shared_ptr<HttpReply> real_;
  std::shared_ptr<RelayedReply> itself_;

  // These belong to the main loop.
  Events events_;
  bool open_ = true;
};

}  // namespace

void RelayedEndpoints::Handle(const HttpRequest& request, std::shared_ptr<HttpReply> reply) {
  const auto stand_in = std::make_shared<RelayedReply>(relay_, std::move(reply), request.account);
  auto handle = [this, stand_in, method = std::string(request.method),
                 path = std::string(request.path), query = std::string(request.query),
                 body = std::string(request.body), peer = std::string(request.peer),
                 headers = request.headers, certificate = request.certificate,
                 account = request.account] {
    if (relay_.closing) return;
    endpoints_.Handle({method, path, query, body, peer, headers, certificate, account}, stand_in);
  };
  relay_.to_main->Send(std::move(handle), request.body.size() + Relay::kRequestOverhead);
  stand_in->Listen();
}

}  // namespace keelson::server
