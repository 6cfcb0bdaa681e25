#include "server/rpc/tls_port.h"

#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <utility>

#include "base/view.h"
#include "server/call/call.h"
#include "server/tls/certificate.h"
#include "server/tls/cluster_authority.h"
#include "server/tls/tls_session.h"

namespace keelson::server {
namespace {

constexpr char kHandshakeRecord = 0x16;

// As Go's servers answer; it is seen where somebody forgot the "s" of https.
constexpr std::string_view kWantsTls =
    "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n";

// Copies the first bytes of `out` into `space`; returns how many.
size_t CopyFront(const OutputQueue& out, std::span<char> space) {
  std::array<std::string_view, 64> pieces;
  const size_t count = out.Gather(pieces);
  size_t size = 0;
  for (size_t i = 0; i < count && size < space.size(); ++i) {
    size += pieces[i].copy(space.data() + size, space.size() - size);
  }
  return size;
}

CallerCertificate CertificateOf(const TlsSession& session) {
  X509* const shown = session.certificate();
  if (shown == nullptr) return {};
  const NameAndRole said = NameAndRoleOf(shown);
  CallerCertificate certificate{.name = said.name,
                                .role = said.role,
                                .key = DigestOf(X509_get0_pubkey(shown)),
                                .common_name = CommonNameOf(shown),
                                .subject = SubjectOf(shown)};
  for (const X509* issuer : session.issuers()) {
    certificate.issuers.push_back(DigestOf(X509_get0_pubkey(issuer)));
  }
  return certificate;
}

// A transport that speaks TLS over another one.
//
//   kSilent --first byte--> kGreeting --handshake done--> kOpen
//       `---no TLS, and allowed--> kPlain
class TlsTransport final : public Transport,
                           private Transport::Listener,
                           public std::enable_shared_from_this<TlsTransport> {
 public:
  TlsTransport(std::shared_ptr<TlsPort> port, std::shared_ptr<Transport> socket);
  ~TlsTransport() override;

  void SetListener(Transport::Listener* listener) override { listener_ = listener; }
  void ReadOnce() override;
  bool Write(OutputQueue& out) override;
  void ShutdownWrite() override;
  void Close() override;
  const std::string& peer() const override { return socket_->peer(); }
  std::shared_ptr<const CallerCertificate> certificate() const override { return certificate_; }

 private:
  enum class State { kSilent, kPlain, kGreeting, kOpen };

  void OnBytes(std::string_view bytes) override;
  void OnEof() override;
  void OnBroken() override;
  void OnWritable() override;

  void Greet(std::string_view bytes);
  void OnGreeted();
  void Refuse();
  void TakeText(std::string_view bytes);
  void Tell(void (Transport::Listener::*event)());
  void TellLater(void (Transport::Listener::*event)());
  void Seal(OutputQueue& out);
  bool Flush();

  const std::shared_ptr<TlsPort> port_;
  const std::shared_ptr<Transport> socket_;
  Transport::Listener* listener_ = nullptr;
  State state_ = State::kSilent;
  std::shared_ptr<TlsSession> session_;  // null once closed
  std::shared_ptr<const CallerCertificate> certificate_;
  std::string text_;         // of the last OnBytes
  OutputQueue sealed_;       // on its way to the socket
  bool full_ = false;        // the socket will say when it takes more
  bool held_back_ = false;   // the listener waits for that, too
  bool last_words_ = false;  // nothing is written after `sealed_`
};

TlsTransport::TlsTransport(std::shared_ptr<TlsPort> port, std::shared_ptr<Transport> socket)
    : port_(std::move(port)),
      socket_(std::move(socket)),
      session_(std::make_shared<TlsSession>(port_->context, TlsSession::Side::kServer)),
      sealed_(port_->blocks) {
  socket_->SetListener(this);
}

TlsTransport::~TlsTransport() { socket_->SetListener(nullptr); }

void TlsTransport::ReadOnce() {
  text_ = {};
  if (state_ == State::kOpen && session_ != nullptr) {
    if (!session_->error().ok()) return TellLater(&Transport::Listener::OnBroken);
    if (session_->ended()) return TellLater(&Transport::Listener::OnEof);
  }
  socket_->ReadOnce();
}

void TlsTransport::OnBytes(std::string_view bytes) {
  if (state_ == State::kSilent) {
    const bool plain = port_->plain_too && bytes.front() != kHandshakeRecord;
    state_ = plain ? State::kPlain : State::kGreeting;
  }
  if (state_ == State::kGreeting) return Greet(bytes);
  if (state_ == State::kOpen) return TakeText(bytes);
  if (listener_ != nullptr) listener_->OnBytes(bytes);
}

void TlsTransport::Greet(std::string_view bytes) {
  // Who has hung up meanwhile costs no more computing.
  port_->run_beside(
      [weak = std::weak_ptr(session_), received = std::string(bytes)] {
        if (const auto session = weak.lock()) session->Greet(received);
      },
      [self = shared_from_this()] { self->OnGreeted(); });
}

void TlsTransport::OnGreeted() {
  if (session_ == nullptr) return;
  sealed_.Append(session_->TakeOutput());
  Flush();
  if (!session_->error().ok()) return Refuse();
  if (!session_->open()) return socket_->ReadOnce();
  state_ = State::kOpen;
  if (port_->by_certificates) {
    certificate_ = std::make_shared<CallerCertificate>(CertificateOf(*session_));
  }
  TakeText({});
}

void TlsTransport::Refuse() {
  if (port_->on_refused) port_->on_refused(peer(), ToStd(session_->error().message()));
  if (session_->met_http()) {
    sealed_.Clear();
    sealed_.Append(kWantsTls);
    Flush();
  }
  Tell(&Transport::Listener::OnBroken);
}

void TlsTransport::TakeText(std::string_view bytes) {
  session_->Decrypt(bytes, &text_);
  if (session_->has_output()) {  // an answer to a new key
    sealed_.Append(session_->TakeOutput());
    Flush();
  }
  if (!text_.empty()) {
    if (listener_ != nullptr) listener_->OnBytes(text_);
  } else if (!session_->error().ok()) {
    Tell(&Transport::Listener::OnBroken);
  } else if (session_->ended()) {
    Tell(&Transport::Listener::OnEof);
  } else {
    socket_->ReadOnce();  // that was no whole record
  }
}

void TlsTransport::Tell(void (Transport::Listener::*event)()) {
  if (listener_ != nullptr) (listener_->*event)();
}

void TlsTransport::TellLater(void (Transport::Listener::*event)()) {
  port_->run_beside([] {},
                    [self = shared_from_this(), event] {
                      if (self->session_ != nullptr) self->Tell(event);
                    });
}

void TlsTransport::OnEof() { Tell(&Transport::Listener::OnEof); }

void TlsTransport::OnBroken() { Tell(&Transport::Listener::OnBroken); }

bool TlsTransport::Write(OutputQueue& out) {
  if (state_ == State::kPlain) return socket_->Write(out);
  if (state_ != State::kOpen || session_ == nullptr) return out.empty();
  while (Flush()) {
    if (out.empty()) return true;
    Seal(out);
  }
  held_back_ = true;
  return false;
}

// Encrypts the first part of `out`, in records as large as they may be.
void TlsTransport::Seal(OutputQueue& out) {
  constexpr size_t kBatchBytes = 128 << 10;
  std::array<char, 16 << 10> record;
  for (size_t sealed = 0; sealed < kBatchBytes && !out.empty();) {
    const size_t size = CopyFront(out, record);
    session_->Encrypt({record.data(), size});
    out.Consume(size);
    sealed += size;
  }
  const auto bytes = std::make_shared<const std::string>(session_->TakeOutput());
  sealed_.AppendShared(bytes, 0, bytes->size());
}

// Whether the socket has taken all that is sealed.
bool TlsTransport::Flush() {
  if (full_) return false;
  if (!sealed_.empty()) full_ = !socket_->Write(sealed_);
  return !full_;
}

void TlsTransport::OnWritable() {
  full_ = false;
  if (state_ != State::kPlain && !Flush()) return;
  if (last_words_) socket_->ShutdownWrite();
  if (std::exchange(held_back_, false) || state_ == State::kPlain) {
    Tell(&Transport::Listener::OnWritable);
  }
}

void TlsTransport::ShutdownWrite() {
  if (state_ == State::kOpen && session_ != nullptr) {
    session_->End();
    sealed_.Append(session_->TakeOutput());
    last_words_ = !Flush();
    if (last_words_) return;
  }
  socket_->ShutdownWrite();
}

void TlsTransport::Close() {
  session_ = nullptr;
  socket_->Close();
}

}  // namespace

std::shared_ptr<Transport> TlsPort::Wrap(std::shared_ptr<Transport> socket) {
  return std::make_shared<TlsTransport>(shared_from_this(), std::move(socket));
}

}  // namespace keelson::server
