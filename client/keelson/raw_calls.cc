#include "client/keelson/raw_calls.h"

#include <condition_variable>
#include <deque>
#include <mutex>

#include "client/keelson/internal/core.h"
#include "client/keelson/internal/wait.h"

namespace keelson::client {
namespace {

// The messages that the transport has brought and the caller has not taken. Thread-safe.
class RawInbox {
 public:
  void Attach(const std::shared_ptr<internal::Stream>& stream) {
    std::unique_lock lock(mutex_);
    stream_ = stream;
    ReadAhead(lock);
  }

  void Add(std::string message) {
    std::unique_lock lock(mutex_);
    --reads_;
    bytes_ += message.size() + sizeof(std::string);
    messages_.push_back(std::move(message));
    changed_.notify_one();
    ReadAhead(lock);
  }

  void End(const absl::Status& status) {
    const std::lock_guard lock(mutex_);
    ended_ = status.ok() ? absl::UnavailableError("the member ended the stream") : status;
    changed_.notify_one();
  }

  absl::StatusOr<std::optional<std::string>> Take(absl::Duration timeout) {
    std::unique_lock lock(mutex_);
    const auto has_news = [this] { return !messages_.empty() || !ended_.ok(); };
    if (timeout > absl::ZeroDuration()) internal::WaitFor(changed_, lock, timeout, has_news);
    if (!has_news()) return std::nullopt;
    if (messages_.empty()) return ended_;
    std::string message = std::move(messages_.front());
    messages_.pop_front();
    bytes_ -= message.size() + sizeof(std::string);
    ReadAhead(lock);
    return message;
  }

 private:
  // Releases the lock.
  void ReadAhead(std::unique_lock<std::mutex>& lock) {
    constexpr size_t kMaxBytes = 8 << 20;
    constexpr int kMaxReads = 16;
    const int missing = bytes_ < kMaxBytes ? kMaxReads - reads_ : 0;
    reads_ += missing;
    const std::shared_ptr<internal::Stream> stream = stream_.lock();
    lock.unlock();
    for (int i = 0; stream != nullptr && i < missing; ++i) stream->Read();
  }

  std::mutex mutex_;  // guards all
  std::condition_variable changed_;
  std::weak_ptr<internal::Stream> stream_;
  std::deque<std::string> messages_;
  size_t bytes_ = 0;
  int reads_ = 0;  // asked for, and not yet here
  absl::Status ended_;
};

class OpenRawStream : public RawStream {
 public:
  OpenRawStream(std::shared_ptr<internal::Core> core, absl::StatusOr<internal::CallStart> start)
      : core_(std::move(core)) {
    if (!start.ok()) {
      inbox_->End(start.status());
      return;
    }
    stream_ = core_->transport().OpenStream(
        *std::move(start),
        {.on_message = [inbox = inbox_](std::string bytes) { inbox->Add(std::move(bytes)); },
         .on_end = [inbox = inbox_](const internal::CallEnd& end) { inbox->End(end.status); }});
    inbox_->Attach(stream_);
  }
  ~OpenRawStream() override {
    if (stream_ != nullptr) stream_->Cancel();
  }
  OpenRawStream(const OpenRawStream&) = delete;
  OpenRawStream& operator=(const OpenRawStream&) = delete;

  void Send(std::string message, bool is_last) override {
    if (stream_ == nullptr) return;
    is_last ? stream_->SendLast(std::move(message)) : stream_->Send(std::move(message));
  }
  absl::StatusOr<std::optional<std::string>> Next(absl::Duration timeout) override {
    return inbox_->Take(timeout);
  }

 private:
  const std::shared_ptr<internal::Core> core_;
  const std::shared_ptr<RawInbox> inbox_ = std::make_shared<RawInbox>();
  std::shared_ptr<internal::Stream> stream_;
};

absl::StatusOr<internal::CallStart> RawStart(const internal::Core& core,
                                             const std::string& endpoint, const std::string& method,
                                             const RawCalls::Metadata& metadata) {
  const auto address = internal::ParseEndpoint(endpoint, core.options().tls.wanted());
  if (!address.ok()) return address.status();
  return internal::CallStart{.endpoint = *address, .method = method, .metadata = metadata};
}

}  // namespace

const ClientOptions& RawCalls::options() const { return core_->options(); }

Future<std::string> RawCalls::CallAsync(const std::string& endpoint, const std::string& method,
                                        std::string request, absl::Duration timeout) const {
  const auto state = std::make_shared<internal::FutureState<std::string>>(core_->executor());
  auto start = RawStart(*core_, endpoint, method, metadata_);
  if (!start.ok()) {
    state->Complete(start.status());
    return Future<std::string>(state);
  }
  start->timeout = timeout;
  start->cancellation = state->cancellation();
  core_->transport().Unary(*std::move(start), std::move(request),
                           [state, core = core_](internal::CallEnd end) {
                             if (!end.status.ok()) return state->Complete(end.status);
                             state->Complete(std::move(end.body));
                           });
  return Future<std::string>(state);
}

std::unique_ptr<RawStream> RawCalls::Open(const std::string& endpoint,
                                          const std::string& method) const {
  return std::make_unique<OpenRawStream>(core_, RawStart(*core_, endpoint, method, metadata_));
}

}  // namespace keelson::client
