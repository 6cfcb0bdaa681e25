#include "server/tls/tls_material.h"

#include <openssl/err.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/certificate_chain.h"
#include "base/check.h"
#include "base/system_cas.h"
#include "base/view.h"
#include "server/tls/certificate.h"
#include "server/tls/expiry.h"
#include "server/tls/pem.h"

namespace keelson::server {
namespace {

constexpr char kSuitesOf13[] =
    "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_256_GCM_SHA384";

absl::Status InFile(const std::string& file, const absl::Status& status) {
  return absl::Status(status.code(), absl::StrCat(file, ": ", status.message()));
}

int64_t LifetimeOf(const X509* certificate) {
  return UnixSecondsOf(X509_get0_notAfter(certificate)) -
         UnixSecondsOf(X509_get0_notBefore(certificate));
}

// A suite of TLS 1.3 names no key exchange; all of them are always on.
bool IsOf13(const std::string& suite) { return !absl::StrContains(suite, "_WITH_"); }

// OpenSSL's name of a suite; "" for none.
std::string OpenSslNameOf(const std::string& suite) {
  // Go's older names for two.
  const bool short_name = absl::EndsWith(suite, "_CHACHA20_POLY1305");
  const std::string full = short_name ? suite + "_SHA256" : suite;
  const std::string name = OPENSSL_cipher_name(full.c_str());
  return name == "(NONE)" ? "" : name;
}

int ProtocolOf(TlsSettings::Version version) {
  switch (version) {
    case TlsSettings::Version::kAny:
      return 0;
    case TlsSettings::Version::k12:
      return TLS1_2_VERSION;
    case TlsSettings::Version::k13:
      return TLS1_3_VERSION;
  }
  KEELSON_CHECK(false, "every version is known");
}

bool SetSuites(SSL_CTX* context, const std::vector<std::string>& suites) {
  std::string list;
  for (const std::string& suite : suites) {
    if (!IsOf13(suite)) absl::StrAppend(&list, list.empty() ? "" : ":", OpenSslNameOf(suite));
  }
  if (suites.empty()) return true;
  // Suites of TLS 1.3 alone allow no older version.
  if (list.empty()) return SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1;
  return SSL_CTX_set_cipher_list(context, list.c_str()) == 1;
}

absl::StatusOr<SslContextPtr> NewContext(const TlsSettings& settings) {
  SslContextPtr context(SSL_CTX_new(TLS_method()));
  KEELSON_CHECK(context != nullptr, "there is memory for a TLS context");
  SSL_CTX_set_min_proto_version(context.get(), ProtocolOf(settings.min_version));
  SSL_CTX_set_max_proto_version(context.get(), ProtocolOf(settings.max_version));
  // Nothing is resumed: whoever comes again is judged again.
  SSL_CTX_set_options(context.get(),
                      SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_num_tickets(context.get(), 0);
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
  // An idle connection keeps no buffers.
  SSL_CTX_set_mode(context.get(), SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_ciphersuites(context.get(), kSuitesOf13);
  if (SetSuites(context.get(), settings.cipher_suites)) return context;
  return absl::InvalidArgumentError(absl::StrCat("no such cipher suites: ", TakeSslError()));
}

// HTTP/2 where the client knows it. Who offers other protocols only is told so by an alert.
int ChooseProtocol(SSL*, const unsigned char** chosen, unsigned char* size,
                   const unsigned char* offered, unsigned int offered_size, void*) {
  constexpr std::string_view kServed = "\x02h2\x08http/1.1";
  unsigned char* found = nullptr;
  const int result =
      SSL_select_next_proto(&found, size, reinterpret_cast<const unsigned char*>(kServed.data()),
                            kServed.size(), offered, offered_size);
  *chosen = found;
  return result == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

}  // namespace

absl::Status CheckCipherSuite(const std::string& name) {
  if (!OpenSslNameOf(name).empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("\"", name, "\" is not a cipher suite, or is too weak; for example ",
                   "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"));
}

absl::StatusOr<std::shared_ptr<const TlsMaterial>> TlsMaterial::Make(const TlsSettings& settings,
                                                                     const TlsTexts& texts) {
  std::shared_ptr<TlsMaterial> material(new TlsMaterial());
  material->allowed_names_ = settings.allowed_names;
  material->allowed_hosts_ = settings.allowed_hosts;
  if (!settings.crl_file.empty()) {
    auto lists = CrlsOf(texts.crl);
    if (!lists.ok()) return InFile(settings.crl_file, lists.status());
    material->revoked_ = *std::move(lists);
  }
  for (SslContextPtr* context : {&material->server_, &material->client_}) {
    auto made = NewContext(settings);
    if (!made.ok()) return made.status();
    *context = *std::move(made);
    SSL_CTX_set_cert_verify_callback(context->get(), VerifyPeer, material.get());
    absl::Status status = material->Trust(context->get(), settings, texts.ca);
    if (!status.ok()) return status;
  }
  absl::Status status = material->Show(material->server_.get(), settings.cert_file, texts.cert,
                                       settings.key_file, texts.key);
  const bool same = settings.client_cert_file.empty();
  if (status.ok()) {
    status = same ? material->Show(material->client_.get(), settings.cert_file, texts.cert,
                                   settings.key_file, texts.key)
                  : material->Show(material->client_.get(), settings.client_cert_file,
                                   texts.client_cert, settings.client_key_file, texts.client_key);
  }
  if (!status.ok()) return status;
  const bool asks = settings.client_cert_auth || !settings.ca_file.empty();
  const int needs = settings.certificate_optional ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  SSL_CTX_set_verify(material->server_.get(), asks ? SSL_VERIFY_PEER | needs : SSL_VERIFY_NONE,
                     nullptr);
  SSL_CTX_set_alpn_select_cb(material->server_.get(), ChooseProtocol, nullptr);
  SSL_CTX_set_verify(material->client_.get(),
                     settings.self_signed ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, nullptr);
  return material;
}

absl::Status TlsMaterial::Show(SSL_CTX* context, const std::string& cert_file,
                               const std::string& cert, const std::string& key_file,
                               const std::string& key) {
  auto certificates = CertificatesOf(cert);
  if (!certificates.ok()) return InFile(cert_file, certificates.status());
  auto private_key = KeyOf(key);
  if (!private_key.ok()) return InFile(key_file, private_key.status());
  X509* const own = certificates->front().get();
  if (X509_check_private_key(own, private_key->get()) != 1) {
    ERR_clear_error();
    return absl::InvalidArgumentError(
        absl::StrCat(key_file, ": is not the key of the certificate in ", cert_file));
  }
  bool taken = SSL_CTX_use_certificate(context, own) == 1 &&
               SSL_CTX_use_PrivateKey(context, private_key->get()) == 1;
  for (size_t i = 1; i < certificates->size(); ++i) {
    taken = taken && SSL_CTX_add1_chain_cert(context, (*certificates)[i].get()) == 1;
  }
  if (!taken) return InFile(cert_file, absl::InvalidArgumentError(TakeSslError()));
  const X509* const first = FirstToExpire(*certificates, cas_);
  const int64_t expires = UnixSecondsOf(X509_get0_notAfter(first));
  if (expires < expires_) {
    expires_ = expires;
    // doctor warns later of short-lived certificates. A short-lived CA must not delay the warning.
    lifetime_ = std::max(LifetimeOf(first), LifetimeOf(own));
  }
  if (X509_cmp_current_time(X509_get0_notAfter(own)) < 0) {
    worry_ = absl::StrCat(cert_file, ": this certificate has expired");
  } else if (X509_cmp_current_time(X509_get0_notBefore(own)) > 0) {
    worry_ = absl::StrCat(cert_file, ": this certificate is not valid yet; ",
                          "check this machine's clock");
  } else if (X509_cmp_current_time(X509_get0_notAfter(first)) < 0) {
    worry_ = absl::StrCat(cert_file, ": the CA or intermediate \"", CommonNameOf(first),
                          "\" has expired; replace it in this file or in the CA file");
  }
  return absl::OkStatus();
}

absl::Status TlsMaterial::Trust(SSL_CTX* context, const TlsSettings& settings,
                                const std::string& ca) {
  X509_STORE* const store = SSL_CTX_get_cert_store(context);
  // An authority that is itself vouched for by another one is enough, as for Go's programs.
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  if (settings.ca_file.empty()) {
    TrustSystemCas(store);
    return absl::OkStatus();
  }
  auto authorities = CertificatesOf(ca);
  if (!authorities.ok()) return InFile(settings.ca_file, authorities.status());
  for (const CertificatePtr& authority : *authorities) {
    X509_STORE_add_cert(store, authority.get());
    // Tells clients that have several certificates which one is wanted.
    SSL_CTX_add_client_CA(context, authority.get());
  }
  cas_ = *std::move(authorities);
  ERR_clear_error();
  return absl::OkStatus();
}

// Replaces OpenSSL's verification. TlsSession stores the expected host in the connection.
int TlsMaterial::VerifyPeer(X509_STORE_CTX* handshake, void* material) {
  const auto* const self = static_cast<const TlsMaterial*>(material);
  const auto* const ssl = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(handshake, SSL_get_ex_data_X509_STORE_CTX_idx()));
  ChainRules rules{.usage = SSL_is_server(ssl) == 1 ? ChainRules::Usage::kClient
                                                    : ChainRules::Usage::kServer};
  if (const auto* host = static_cast<const std::string*>(SSL_get_app_data(ssl))) rules.host = *host;
  if (!VerifyHandshake(handshake, std::move(rules))) return 0;
  int fault = X509_V_OK;
  if (self->HasRevoked(X509_STORE_CTX_get0_chain(handshake)) ||
      self->HasRevoked(X509_STORE_CTX_get0_untrusted(handshake))) {
    fault = X509_V_ERR_CERT_REVOKED;
  } else if (!self->IsAllowed(X509_STORE_CTX_get0_cert(handshake))) {
    fault = X509_V_ERR_APPLICATION_VERIFICATION;
  }
  X509_STORE_CTX_set_error(handshake, fault);
  return fault == X509_V_OK ? 1 : 0;
}

bool TlsMaterial::HasRevoked(const STACK_OF(X509) * certificates) const {
  for (int i = 0; i < sk_X509_num(certificates); ++i) {
    if (IsRevoked(sk_X509_value(certificates, i))) return true;
  }
  return false;
}

bool TlsMaterial::IsRevoked(X509* certificate) const {
  return std::any_of(revoked_.begin(), revoked_.end(), [certificate](const CrlPtr& list) {
    X509_REVOKED* entry = nullptr;
    return X509_CRL_get0_by_cert(list.get(), &entry, certificate) == 1;
  });
}

bool TlsMaterial::IsAllowed(X509* certificate) const {
  if (allowed_names_.empty() && allowed_hosts_.empty()) return true;
  const std::string name = CommonNameOf(certificate);
  return std::find(allowed_names_.begin(), allowed_names_.end(), name) != allowed_names_.end() ||
         std::any_of(allowed_hosts_.begin(), allowed_hosts_.end(),
                     [&](const std::string& host) { return IsFor(certificate, host); });
}

}  // namespace keelson::server
