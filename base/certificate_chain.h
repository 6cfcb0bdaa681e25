// Verifies certificates by the rules of Go's crypto/x509, for which etcd's users have made them.
//
// OpenSSL follows only the first issuer with a matching name, and has its own rules for host names
// and key usage. So this code searches the chains and checks names and usage. OpenSSL then verifies
// each candidate chain: signatures, times, key strength, constraints and critical extensions.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ssl_handles.h"

namespace keelson {

using CertificateStorePtr = std::unique_ptr<X509_STORE, FreeBy<X509_STORE_free>>;

struct ChainRules {
  enum class Usage { kServer, kClient };

  Usage usage = Usage::kServer;
  // The name or IP address that the certificate must be for.
  std::optional<std::string> host = std::nullopt;
  // Unlike in Go, the common name may stand for the host if there are no alternative names.
  bool allow_common_name = false;
  // OpenSSL's scale. Level 2 refuses RSA keys below 2048 bits.
  int security_level = 2;
};

struct VerifiedChain {
  int error = X509_V_ERR_UNSPECIFIED;  // X509_V_OK, or the reason for the refusal
  // From the peer's certificate to a trusted one. Empty after a refusal.
  std::vector<CertificatePtr> certificates = {};
};

// `shown` begins with the peer's certificate; the others may have any order. Every certificate in
// `trusted` ends a chain, even if it is not a root. Any thread.
VerifiedChain VerifyChain(const std::vector<X509*>& shown, X509_STORE* trusted,
                          const ChainRules& rules);

// The same for a callback of SSL_CTX_set_cert_verify_callback. It takes the certificates and the
// security level from `handshake`, and stores the chain or the error there. Returns true if the
// peer is accepted.
bool VerifyHandshake(X509_STORE_CTX* handshake, ChainRules rules);

}  // namespace keelson
