// The stand-in for a gRPC call of a client thread.
#include <list>
#include <optional>
#include <string>
#include <utility>

#include "base/call_check.h"
#include "server/call/call_times.h"
#include "server/rpc/relay.h"

namespace keelson::server {
namespace {

// A stream is not read while its messages that wait for the handler weigh this much.
constexpr size_t kMostUndelivered = 256 << 10;

size_t WeightOf(std::string_view message) { return message.size() + Relay::kRequestOverhead; }

// The methods of Call run on the main loop.
class RelayedCall final : public Call, public std::enable_shared_from_this<RelayedCall> {
 public:
  RelayedCall(Relay& relay, const Method& method, std::shared_ptr<Call> real)
      : relay_(relay), method_(method), context_(real->context()), real_(std::move(real)) {}

  // On the client thread.
  void Begin(std::string_view request);

  const CallContext& context() const override { return context_; }
  void SetEvents(Events events) override;
  void AddMetadata(std::string_view key, std::string_view value) override {
    OnThread([this, k = std::string(key), v = std::string(value)] { real_->AddMetadata(k, v); });
  }
  void AddTrailer(std::string_view key, std::string_view value) override {
    OnThread([this, k = std::string(key), v = std::string(value)] { real_->AddTrailer(k, v); });
  }
  void Send(SharedBody body) override { SendPart(std::move(body), 0); }
  void SendPart(SharedBody part, size_t rest) override;
  void Finish(const absl::Status& status) override;
  size_t pending_bytes() const override { return state_ == State::kOpen ? sent_.pending() : 0; }
  void PauseReading(bool paused) override {
    paused_ = paused;
    DeliverSoon();
  }

 private:
  enum class State { kOpen, kFinished, kOver };

  // These two drop the task if the call has ended on the other side by the time it arrives.
  template <typename Task>
  void OnThread(Task task) {
    if (state_ != State::kOpen) return;
    relay_.to_thread->Send([self = shared_from_this(), task = std::move(task)]() mutable {
      if (self->real_ != nullptr) task();
    });
  }
  template <typename Task>
  void OnMain(Task task, size_t bytes = 0) {
    relay_.to_main->Send(
        [self = shared_from_this(), task = std::move(task)]() mutable {
          if (self->state_ == State::kOpen) task();
        },
        bytes);
  }

  // On the client thread.
  void Forward(std::string_view message);
  void Confirm(size_t queued);

  // On the main loop.
  void Start(std::string_view request);
  void Deliver();
  void DeliverSoon();
  void End();
  void CountEnd(absl::StatusCode code);

  Relay& relay_;
  const Method& method_;
  const CallContext context_;
  RelayedBytes sent_;

  // These belong to the client thread.
  std::shared_ptr<Call> real_;  // Null once the call has ended.
  size_t undelivered_ = 0;

  // These belong to the main loop.
  State state_ = State::kOpen;
  std::optional<Events> events_;
  std::list<std::string> messages_;
  size_t delivered_ = 0;  // The client thread has not heard of this weight.
  bool half_close_due_ = false;
  bool paused_ = false;
  bool in_message_ = false;
  std::optional<std::chrono::steady_clock::time_point> started_;  // Only if the call is timed.
};

void RelayedCall::Begin(std::string_view request) {
  OnMain([this, request = std::string(request)] { Start(request); }, WeightOf(request));
  Events events;
  events.on_message = [this](std::string_view message) { Forward(message); };
  events.on_half_close = [this] {
    OnMain([this] {
      half_close_due_ = true;
      Deliver();
    });
  };
  events.on_writable = [this] { Confirm(0); };
  // This reference keeps the stand-in alive for all events.
  events.on_end = [this, self = shared_from_this()] {
    real_ = nullptr;
    OnMain([this] { End(); });
  };
  real_->SetEvents(std::move(events));
}

void RelayedCall::Forward(std::string_view message) {
  undelivered_ += WeightOf(message);
  real_->PauseReading(undelivered_ >= kMostUndelivered);
  auto arrive = [this, message = std::string(message)]() mutable {
    messages_.push_back(std::move(message));
    Deliver();
  };
  OnMain(std::move(arrive), WeightOf(message));
}

void RelayedCall::Confirm(size_t queued) {
  const size_t bytes = sent_.Queued(queued, real_->pending_bytes());
  if (bytes == 0) return;
  OnMain([this, bytes] {
    if (sent_.Confirm(bytes) && events_ && events_->on_writable) events_->on_writable();
  });
}

void RelayedCall::Start(std::string_view request) {
  if (relay_.closing) {
    state_ = State::kOver;
    return;
  }
  if (method_.counts != nullptr) {
    const CallTimes* const times = relay_.options.call_times;
    if (times != nullptr && times->Wants(method_)) started_ = relay_.options.now();
    ++method_.counts->started;
    if (method_.kind == Method::Kind::kUnary || method_.kind == Method::Kind::kServerStream)
      ++method_.counts->messages_received;
  }
  method_.start(shared_from_this(), request);
}

void RelayedCall::SetEvents(Events events) {
  if (!KEELSON_CALL_CHECK(!events_, "the events of a call are set once"))
    return Finish(BrokenCallError());
  if (state_ == State::kOver && events.on_end) events.on_end();
  if (state_ != State::kOpen) return;
  events_ = std::move(events);
  DeliverSoon();
}

void RelayedCall::DeliverSoon() {
  if (state_ != State::kOpen || paused_ || (messages_.empty() && !half_close_due_)) return;
  relay_.to_thread->RunBeforeFlush([self = shared_from_this()] { self->Deliver(); });
}

void RelayedCall::Deliver() {
  while (state_ == State::kOpen && events_ && !paused_ && !relay_.closing) {
    if (messages_.empty()) {
      if (std::exchange(half_close_due_, false) && events_->on_half_close) events_->on_half_close();
      break;
    }
    delivered_ += WeightOf(messages_.front());
    if (method_.counts != nullptr) ++method_.counts->messages_received;
    if (events_->on_message) events_->on_message(messages_.front());
    messages_.pop_front();
  }
  if (delivered_ < kMostUndelivered / 2) return;
  OnThread([this, weight = std::exchange(delivered_, 0)] {
    undelivered_ -= weight;
    real_->PauseReading(undelivered_ >= kMostUndelivered);
  });
}

void RelayedCall::SendPart(SharedBody part, size_t rest) {
  if (state_ != State::kOpen) return;
  if (!std::exchange(in_message_, rest > 0) && method_.counts != nullptr)
    ++method_.counts->messages_sent;
  const size_t bytes = part.size();
  sent_.Add(bytes);
  OnThread([this, part = std::move(part), rest, bytes,
            hold = HoldRelayed(context_.account, bytes)]() mutable {
    real_->SendPart(std::move(part), rest);
    Confirm(bytes);
  });
}

void RelayedCall::Finish(const absl::Status& status) {
  if (state_ != State::kOpen) return;
  OnThread([this, status] { std::exchange(real_, nullptr)->Finish(status); });
  state_ = State::kFinished;
  CountEnd(status.code());
  // The caller may be running inside one of the events.
  if (events_)
    relay_.to_thread->RunBeforeFlush([self = shared_from_this()] { self->events_.reset(); });
}

void RelayedCall::End() {
  state_ = State::kOver;
  const bool is_late = context_.deadline && *context_.deadline <= relay_.options.now();
  CountEnd(is_late ? absl::StatusCode::kDeadlineExceeded : absl::StatusCode::kCancelled);
  const std::optional<Events> events = std::exchange(events_, std::nullopt);
  if (events && events->on_end) events->on_end();
}

void RelayedCall::CountEnd(absl::StatusCode code) {
  if (method_.counts != nullptr) method_.counts->Handled(static_cast<int>(code));
  if (started_) relay_.options.call_times->Add(method_, relay_.options.now() - *started_);
}

}  // namespace

const Method* RelayedMethods::Find(std::string_view path) const {
  const Method* const method = methods_.Find(path);
  if (method == nullptr) return nullptr;
  Method& stand_in = stand_ins_[method];
  if (!stand_in.start) {
    stand_in = {method->path, method->kind,
                [this, method](std::shared_ptr<Call> call, std::string_view request) {
                  std::make_shared<RelayedCall>(relay_, *method, std::move(call))->Begin(request);
                }};
  }
  return &stand_in;
}

}  // namespace keelson::server
