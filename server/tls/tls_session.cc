#include "server/tls/tls_session.h"

#include <openssl/err.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/call_check.h"
#include "base/check.h"
#include "server/tls/certificate.h"
#include "server/tls/pem.h"

namespace keelson::server {

// OpenSSL's way to the bytes of a session.
struct TlsWires {
  static int Read(BIO* bio, char* space, int size) {
    std::string_view& input = static_cast<TlsSession*>(BIO_get_data(bio))->input_;
    BIO_clear_retry_flags(bio);
    if (input.empty()) {
      BIO_set_retry_read(bio);
      return -1;
    }
    const size_t count = std::min(input.size(), static_cast<size_t>(size));
    std::memcpy(space, input.data(), count);
    input.remove_prefix(count);
    return static_cast<int>(count);
  }

  static int Write(BIO* bio, const char* bytes, int size) {
    BIO_clear_retry_flags(bio);
    static_cast<TlsSession*>(BIO_get_data(bio))->output_.append(bytes, static_cast<size_t>(size));
    return size;
  }

  static long Control(BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1 : 0; }

  static BIO* Make(TlsSession* session) {
    static BIO_METHOD* const method = [] {
      BIO_METHOD* const made =
          BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "bytes of a session");
      BIO_meth_set_read(made, Read);
      BIO_meth_set_write(made, Write);
      BIO_meth_set_ctrl(made, Control);
      return made;
    }();
    BIO* const bio = BIO_new(method);
    KEELSON_CHECK(bio != nullptr, "there is memory for a TLS connection");
    BIO_set_data(bio, session);
    BIO_set_init(bio, 1);
    return bio;
  }
};

namespace {

// Whether `verdict` says that nobody who is known vouches for a certificate.
bool IsOfStranger(long verdict) {
  return verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
         verdict == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN ||
         verdict == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT ||
         verdict == X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE;
}

}  // namespace

TlsSession::TlsSession(std::shared_ptr<TlsContext> context, Side side, std::string host)
    : context_(std::move(context)), side_(side), host_(std::move(host)) {}

TlsSession::~TlsSession() = default;

bool TlsSession::Begin() {
  material_ = context_->Current();
  const bool client = side_ == Side::kClient;
  ssl_.reset(SSL_new(client ? material_->client() : material_->server()));
  KEELSON_CHECK(ssl_ != nullptr, "there is memory for a TLS connection");
  BIO* const bio = TlsWires::Make(this);
  SSL_set_bio(ssl_.get(), bio, bio);
  if (!client) {
    SSL_set_accept_state(ssl_.get());
    return true;
  }
  SSL_set_connect_state(ssl_.get());
  const std::string& named = context_->settings().server_name;
  const std::string& host = named.empty() ? host_ : named;
  if (host.empty()) return true;
  // TlsMaterial::VerifyPeer reads it.
  SSL_set_app_data(ssl_.get(), const_cast<std::string*>(&host));
  const std::string announced = WithoutFinalDot(host);
  return IsIpAddress(host) || SSL_set_tlsext_host_name(ssl_.get(), announced.c_str()) == 1;
}

void TlsSession::Greet(std::string_view received) {
  if (!KEELSON_CALL_CHECK(!open_, "a handshake ends once")) return Fail();
  if (!error_.ok()) return;
  ERR_clear_error();
  if (ssl_ == nullptr && !Begin()) return Fail();
  input_ = received;
  const int result = SSL_do_handshake(ssl_.get());
  if (result != 1 && SSL_get_error(ssl_.get(), result) != SSL_ERROR_WANT_READ) return Fail();
  open_ = result == 1;
  if (open_) Decrypt(std::exchange(input_, {}), &early_);
}

void TlsSession::Decrypt(std::string_view received, std::string* text) {
  constexpr size_t kRecordBytes = 16 << 10;
  if (!KEELSON_CALL_CHECK(open_, "nothing is read before the handshake has ended")) return Fail();
  if (text != &early_) text->append(std::exchange(early_, {}));
  if (!error_.ok() || ended_) return;
  ERR_clear_error();
  input_ = received;
  while (true) {
    const size_t size = text->size();
    text->resize(size + kRecordBytes);
    const int result = SSL_read(ssl_.get(), text->data() + size, kRecordBytes);
    text->resize(size + static_cast<size_t>(std::max(result, 0)));
    if (result > 0) continue;
    const int why = SSL_get_error(ssl_.get(), result);
    ended_ = why == SSL_ERROR_ZERO_RETURN;
    if (!ended_ && why != SSL_ERROR_WANT_READ) Fail();
    break;
  }
  input_ = {};
}

void TlsSession::Encrypt(std::string_view text) {
  if (!KEELSON_CALL_CHECK(open_, "nothing is written before the handshake has ended"))
    return Fail();
  if (!error_.ok() || text.empty()) return;
  ERR_clear_error();
  // What it writes to takes everything.
  const int result = SSL_write(ssl_.get(), text.data(), static_cast<int>(text.size()));
  if (result != static_cast<int>(text.size())) Fail();
}

void TlsSession::End() {
  if (!KEELSON_CALL_CHECK(open_, "nothing is written before the handshake has ended"))
    return Fail();
  if (error_.ok()) SSL_shutdown(ssl_.get());
}

std::string TlsSession::TakeOutput() { return std::exchange(output_, {}); }

void TlsSession::Fail() {
  input_ = {};
  const unsigned long error = ERR_peek_last_error();
  const int reason = ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0;
  met_http_ = reason == SSL_R_HTTP_REQUEST;
  std::string why = TakeSslError();
  const bool judged = ssl_ != nullptr && SSL_get_verify_mode(ssl_.get()) != SSL_VERIFY_NONE;
  const long verdict = judged ? SSL_get_verify_result(ssl_.get()) : X509_V_OK;
  if (verdict == X509_V_ERR_APPLICATION_VERIFICATION) {
    why = "the certificate is valid, but has none of the allowed names";
  } else if (verdict != X509_V_OK) {
    why = absl::StrCat("bad certificate: ", X509_verify_cert_error_string(verdict));
  }
  const std::string& advice = context_->settings().stranger_advice;
  if (!advice.empty() && (IsOfStranger(verdict) || reason == SSL_R_TLSV1_ALERT_UNKNOWN_CA)) {
    absl::StrAppend(&why, "; ", advice);
  }
  error_ = absl::UnauthenticatedError(why.empty() ? "the TLS handshake broke off" : why);
}

X509* TlsSession::certificate() const { return SSL_get0_peer_certificate(ssl_.get()); }

std::vector<X509*> TlsSession::issuers() const {
  STACK_OF(X509)* const chain = SSL_get0_verified_chain(ssl_.get());
  std::vector<X509*> issuers;
  for (int i = 1; i < sk_X509_num(chain); ++i) issuers.push_back(sk_X509_value(chain, i));
  return issuers;
}

bool TlsSession::IsWith(const std::string& host) const {
  return has_certificate() && IsFor(certificate(), host);
}

}  // namespace keelson::server
