#include "server/peer/tls_stream.h"

#include <algorithm>
#include <array>
#include <asio/error.hpp>
#include <utility>

#include "base/view.h"

namespace keelson::server {
namespace {

constexpr char kHandshakeRecord = 0x16;
constexpr size_t kEarlyBytes = 64 << 10;

using Read = std::function<void(std::error_code, size_t)>;
using Written = std::function<void(std::error_code)>;

// The connection itself. Callbacks of the wire hold it.
//
//   kSilent (servers only) --first byte--> kGreeting --handshake done--> kOpen
//       `-----no TLS, and allowed--> kPlain
class Flow : public std::enable_shared_from_this<Flow> {
 public:
  Flow(std::unique_ptr<PeerStream> wire, Loop& loop, const PeerTls& tls,
       std::shared_ptr<TlsSession> session, bool plain_too)
      : wire_(std::move(wire)),
        loop_(loop),
        tls_(tls),
        session_(std::move(session)),
        plain_too_(plain_too) {}

  void BeginAsClient() {
    state_ = State::kGreeting;
    Greet({});
  }

  void ReadInto(absl::Span<char> space, Read done) {
    if (state_ == State::kPlain && text_at_ == text_.size()) {
      return wire_->Read(space, std::move(done));
    }
    space_ = space;
    on_read_ = std::move(done);
    if (text_at_ < text_.size() || error_) return Post([](Flow& flow) { flow.Deliver(); });
    if (state_ != State::kGreeting) ReadWire();
  }

  size_t Write(absl::Span<const std::string_view> pieces, std::error_code& error);

  void WhenWritable(Written done) {
    if (state_ == State::kPlain) return wire_->WhenWritable(std::move(done));
    on_written_ = std::move(done);
    if (sealed_.empty() && state_ == State::kOpen) {
      Post([](Flow& flow) { flow.TellWritten(); });
    }
  }

  void Close() {
    if (session_ == nullptr) return;
    session_ = nullptr;
    wire_->Close();
    if (!error_) error_ = asio::error::operation_aborted;
    // Who waits is let go also where the loop runs no more: he may hold this stream.
    loop_.Post([read = std::exchange(on_read_, nullptr),
                written = std::exchange(on_written_, nullptr), error = error_] {
      if (read != nullptr) read(error, 0);
      if (written != nullptr) written(error);
    });
  }

  bool IsWithOneOf(const std::vector<std::string>& hosts) const {
    if (state_ != State::kOpen || session_ == nullptr || !session_->has_certificate()) return true;
    return tls_.any_host || std::any_of(hosts.begin(), hosts.end(), [this](const auto& host) {
             return session_->IsWith(host);
           });
  }

  const std::string& trouble() const { return trouble_; }

 private:
  enum class State { kSilent, kPlain, kGreeting, kOpen };

  void Post(void (*step)(Flow&)) {
    loop_.Post([self = shared_from_this(), step] { step(*self); });
  }

  // One read of the wire at a time.
  void ReadWire() {
    if (std::exchange(reading_, true)) return;
    wire_->Read(absl::MakeSpan(buffer_),
                [self = shared_from_this()](std::error_code error, size_t count) {
                  self->reading_ = false;
                  if (self->session_ != nullptr) self->OnWire(error, count);
                });
  }

  void OnWire(std::error_code error, size_t count) {
    if (error) return Fail(error, "");
    const std::string_view bytes(buffer_.data(), count);
    if (!std::exchange(has_heard_, true) && !plain_too_ && !BeginsTlsRecord(bytes)) {
      // A fatal "unexpected message", from which the other side learns that this one speaks TLS.
      sealed_.append("\x15\x03\x03\x00\x02\x02\x0a", 7);
      Push();
      return Fail(asio::error::connection_aborted,
                  "the other side speaks no TLS, but the URL is https");
    }
    if (state_ == State::kSilent) {
      const bool plain = plain_too_ && bytes.front() != kHandshakeRecord;
      state_ = plain ? State::kPlain : State::kGreeting;
    }
    if (state_ == State::kGreeting) return Greet(std::string(bytes));
    if (state_ == State::kPlain) {
      text_.assign(bytes);
      text_at_ = 0;
      return Deliver();
    }
    TakeText(bytes);
  }

  void Greet(std::string received) {
    tls_.run_beside(
        [weak = std::weak_ptr(session_), received = std::move(received)] {
          if (const auto session = weak.lock()) session->Greet(received);
        },
        [self = shared_from_this()] {
          if (self->session_ != nullptr) self->OnGreeted();
        });
  }

  void OnGreeted() {
    sealed_ += session_->TakeOutput();
    if (session_->open()) {
      state_ = State::kOpen;
      session_->Encrypt(std::exchange(early_, {}));
      sealed_ += session_->TakeOutput();
    }
    Push();
    if (!session_->error().ok()) return FailBySession();
    if (state_ != State::kOpen) return ReadWire();
    TakeText({});
    TellWritten();
  }

  void TakeText(std::string_view bytes) {
    text_.erase(0, std::exchange(text_at_, 0));
    session_->Decrypt(bytes, &text_);
    sealed_ += session_->TakeOutput();
    Push();
    if (!text_.empty()) return Deliver();
    if (!session_->error().ok()) return FailBySession();
    if (session_->ended()) return Fail(asio::error::eof, "");
    if (on_read_ != nullptr) ReadWire();
  }

  void FailBySession() {
    Fail(asio::error::connection_aborted, ToStd(session_->error().message()));
  }

  void Fail(std::error_code error, std::string_view trouble) {
    error_ = error;
    trouble_ = trouble;
    PostEnds();
  }

  // Never from inside a call of the stream's owner.
  void PostEnds() {
    loop_.Post([self = shared_from_this()] {
      self->Deliver();
      self->TellWritten();
    });
  }

  // Hands what there is to who reads.
  void Deliver() {
    if (on_read_ == nullptr || (text_at_ == text_.size() && !error_)) return;
    const size_t count =
        session_ == nullptr ? 0 : text_.copy(space_.data(), space_.size(), text_at_);
    text_at_ += count;
    std::exchange(on_read_, nullptr)(count > 0 ? std::error_code() : error_, count);
  }

  void TellWritten() {
    if (on_written_ != nullptr) std::exchange(on_written_, nullptr)(error_);
  }

  // Hands to the wire what it takes of `sealed_`.
  void Push() {
    while (!sealed_.empty() && !waiting_ && !error_) {
      const std::string_view piece = std::string_view(sealed_).substr(sent_);
      std::error_code error;
      sent_ += wire_->Write(absl::MakeConstSpan(&piece, 1), error);
      if (error) return Fail(error, "");
      if (sent_ == sealed_.size()) {
        sealed_.clear();
        sent_ = 0;
        return;
      }
      waiting_ = true;
      wire_->WhenWritable([self = shared_from_this()](std::error_code failed) {
        self->waiting_ = false;
        if (self->session_ == nullptr) return;
        if (failed) return self->Fail(failed, "");
        self->Push();
        if (self->sealed_.empty() && self->state_ == State::kOpen) self->TellWritten();
      });
    }
  }

  const std::unique_ptr<PeerStream> wire_;
  Loop& loop_;
  const PeerTls& tls_;
  std::shared_ptr<TlsSession> session_;  // null once closed
  const bool plain_too_;
  bool has_heard_ = false;
  State state_ = State::kSilent;

  std::array<char, 64 << 10> buffer_;  // of the wire's read
  bool reading_ = false;
  std::string text_;  // arrived; the part before `text_at_` is delivered
  size_t text_at_ = 0;
  absl::Span<char> space_;  // where on_read_ wants it
  Read on_read_;

  std::string early_;   // written before the handshake had ended
  std::string sealed_;  // on its way; the part before `sent_` is with the wire
  size_t sent_ = 0;
  bool waiting_ = false;  // until the wire takes more
  Written on_written_;

  std::error_code error_;
  std::string trouble_;
};

size_t Flow::Write(absl::Span<const std::string_view> pieces, std::error_code& error) {
  constexpr size_t kBatchBytes = 256 << 10;
  if (state_ == State::kPlain) return wire_->Write(pieces, error);
  error = error_;
  const bool early = state_ != State::kOpen;
  if (error || session_ == nullptr || (!early && !sealed_.empty())) return 0;
  const size_t limit = early ? kEarlyBytes - early_.size() : kBatchBytes;
  std::string text;
  for (const std::string_view piece : pieces) text += piece.substr(0, limit - text.size());
  if (early) {
    early_ += text;
    return text.size();
  }
  session_->Encrypt(text);
  sealed_ = session_->TakeOutput();
  Push();
  error = error_;
  return text.size();
}

class TlsStream final : public PeerStream {
 public:
  explicit TlsStream(std::shared_ptr<Flow> flow) : flow_(std::move(flow)) {}
  ~TlsStream() override { flow_->Close(); }

  void Read(absl::Span<char> space, server::Read done) override {
    flow_->ReadInto(space, std::move(done));
  }
  size_t Write(absl::Span<const std::string_view> pieces, std::error_code& error) override {
    return flow_->Write(pieces, error);
  }
  void WhenWritable(Written done) override { flow_->WhenWritable(std::move(done)); }
  void Close() override { flow_->Close(); }
  bool IsWithOneOf(const std::vector<std::string>& hosts) const override {
    return flow_->IsWithOneOf(hosts);
  }
  std::string trouble() const override { return flow_->trouble(); }

 private:
  const std::shared_ptr<Flow> flow_;
};

}  // namespace

std::unique_ptr<PeerStream> MakeTlsServerStream(std::unique_ptr<PeerStream> wire, Loop& loop,
                                                const PeerTls& tls, bool plain_too) {
  auto session = std::make_shared<TlsSession>(tls.context, TlsSession::Side::kServer);
  return std::make_unique<TlsStream>(
      std::make_shared<Flow>(std::move(wire), loop, tls, std::move(session), plain_too));
}

std::unique_ptr<PeerStream> MakeTlsClientStream(std::unique_ptr<PeerStream> wire, Loop& loop,
                                                const PeerTls& tls, const std::string& host) {
  auto session = std::make_shared<TlsSession>(tls.context, TlsSession::Side::kClient, host);
  auto flow = std::make_shared<Flow>(std::move(wire), loop, tls, std::move(session), false);
  flow->BeginAsClient();
  return std::make_unique<TlsStream>(std::move(flow));
}

}  // namespace keelson::server
