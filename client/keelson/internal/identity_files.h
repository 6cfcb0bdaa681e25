// Keys, requests and certificates of an identity, and its files.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace keelson::client::internal {

// Whom members' certificates are for, whatever their addresses are.
inline constexpr char kMemberServerName[] = "kvd.keelson";

// A private key in PEM.
std::string NewPrivateKey();

// A request for a certificate (PKCS #10) in PEM, signed by the key. InvalidArgument if it is none.
absl::StatusOr<std::string> CertificateRequest(std::string_view key);

struct CertificateFacts {
  std::string name;
  std::string role;
  absl::Time expires;
  std::string key;  // SHA-256 of the public key
};
absl::StatusOr<CertificateFacts> ReadCertificate(std::string_view pem);

// The one of `authorities` (PEM) that the token names. InvalidArgument: that is no token;
// Unauthenticated: there is none, so this is another cluster, or somebody in between.
absl::StatusOr<std::string> PinnedAuthority(const std::string& token, std::string_view authorities);

// The authorities of `claimed` that are not `known`, but for whom these vouch: themselves, or
// through others, by certificates that `claimed` has besides. In PEM; "" for none.
std::string NewlyVouchedFor(std::string_view known, std::string_view claimed);

// Why a certificate and a key (PEM) can't be used together, for people; "" if they can.
std::string TroubleOfPair(const std::string& cert_file, std::string_view cert,
                          const std::string& key_file, std::string_view key);

// One process at a time renews the files of a directory: this one, until the destructor.
class RenewalTurn {
 public:
  // `waits` for another process that has it. Where turns can't be taken everybody has his.
  RenewalTurn(const std::string& directory, bool waits);
  ~RenewalTurn();
  RenewalTurn(const RenewalTurn&) = delete;
  RenewalTurn& operator=(const RenewalTurn&) = delete;
  bool taken() const { return taken_; }

 private:
  int fd_ = -1;
  bool taken_ = true;
};

// When it was written.
absl::Time WrittenAt(const std::string& path);

// A timer of root may renew the certificate of a program that runs as another user.
absl::Status ReplaceKeepingAccess(const std::string& path, const std::string& content);

}  // namespace keelson::client::internal
