// Keys and certificates of web sites, by OpenSSL. Texts are PEM. Any thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

struct evp_pkey_st;  // OpenSSL's

namespace keelson::web {

// An ECDSA key on the curve P-256.
class Key {
 public:
  static Key Generate();
  static absl::StatusOr<Key> Read(const std::string& pem);

  std::string Pem() const;
  // The public key as a JSON Web Key, and its thumbprint (RFC 7638).
  std::string Jwk() const;
  std::string Thumbprint() const;
  // The 64 bytes of an ES256 signature (RFC 7518, 3.4).
  std::string Sign(const std::string& text) const;
  // A certificate signing request, in DER.
  std::string RequestFor(const std::string& name) const;

  // The certificate of a CA with this key, for ten years. It can certify only names in `domains`.
  std::string MakeAuthority(const std::vector<std::string>& domains, absl::Time now) const;
  // A certificate for 90 days, followed by its new key. `authority` belongs to this key.
  absl::StatusOr<std::string> Issue(const std::string& authority, const std::string& name,
                                    absl::Time now) const;

 private:
  explicit Key(evp_pkey_st* key);

  std::shared_ptr<evp_pkey_st> key_;
};

// A chain with its key, which a server can use.
struct Bundle {
  std::string pem = {};  // The chain, and then the key, without any other text.
  std::vector<std::string> names = {};
  std::string issuer = {};
  absl::Time begins = {};
  absl::Time expires = {};
  // The name under which its CA knows it (RFC 9773, 4.1). Absent if it does not name the CA's key.
  std::optional<std::string> renewal_id = {};
  // Why clients refuse it. A stored bundle may have such a fault, and is served nevertheless.
  std::optional<std::string> fault = {};
  bool lacks_issuer = false;  // The chain is one certificate, which another one has signed.
};
// The certificates and the key may stand in any order.
absl::StatusOr<Bundle> ReadBundle(const std::string& pem);

}  // namespace keelson::web
