// What all sessions of a port share: certificates and rules, as the files had them at one moment.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/ssl_handles.h"
#include "server/tls/tls_settings.h"

namespace keelson::server {

// The contents of the files of TlsSettings.
struct TlsTexts {
  std::string cert, key, client_cert, client_key, ca, crl;
};

// Immutable; any thread.
class TlsMaterial {
 public:
  // The error names the file.
  static absl::StatusOr<std::shared_ptr<const TlsMaterial>> Make(const TlsSettings& settings,
                                                                 const TlsTexts& texts);

  // For those that connect here, and for connecting to others.
  SSL_CTX* server() const { return server_.get(); }
  SSL_CTX* client() const { return client_.get(); }

  // When the first certificate that the port depends on expires (expiry.h), in seconds since 1970.
  int64_t expires() const { return expires_; }
  // For how many seconds that one was made.
  int64_t lifetime() const { return lifetime_; }
  // Why others won't believe one of them, good as it is; "" if they will.
  const std::string& worry() const { return worry_; }

 private:
  TlsMaterial() = default;

  absl::Status Show(SSL_CTX* context, const std::string& cert_file, const std::string& cert,
                    const std::string& key_file, const std::string& key);
  absl::Status Trust(SSL_CTX* context, const TlsSettings& settings, const std::string& ca);
  static int VerifyPeer(X509_STORE_CTX* handshake, void* material);
  bool HasRevoked(const STACK_OF(X509) * certificates) const;
  bool IsRevoked(X509* certificate) const;
  bool IsAllowed(X509* certificate) const;

  std::vector<CertificatePtr> cas_;
  std::vector<CrlPtr> revoked_;
  std::vector<std::string> allowed_names_;
  std::vector<std::string> allowed_hosts_;
  int64_t expires_ = INT64_MAX;
  int64_t lifetime_ = 0;
  std::string worry_;
  SslContextPtr server_;
  SslContextPtr client_;
};

// InvalidArgument for a name that is no cipher suite, or one that this build lacks.
absl::Status CheckCipherSuite(const std::string& name);

}  // namespace keelson::server
