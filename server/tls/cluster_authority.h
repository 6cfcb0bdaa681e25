// The certificate authority that a cluster is for itself: each member has it, by the secret that
// they share.
//
//   generation 1 ---- Rotate ---> 2 ---> ...
//   The newest key signs. Certificates of former ones are believed until they have ended, and each
//   key vouches for the next, so that who was away for long still finds its cluster. So does the
//   key of an older secret for that of the one in force.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/tls/authority.h"
#include "server/tls/cluster_secret.h"

namespace keelson::server {

// What somebody may be. Of names only letters, digits, '.', '-' and '_', at most 63.
inline constexpr char kHostRole[] = "host";
inline constexpr char kManagerRole[] = "manager";
inline constexpr char kAdminRole[] = "admin";
// One of the users that rights are given to. A token for one names it: "user:alice".
inline constexpr char kUserRole[] = "user";
absl::Status CheckRole(const std::string& role);
absl::Status CheckIdentityName(const std::string& name);

// Whom members' certificates are for besides their hosts: it holds whatever their addresses are.
inline constexpr char kMemberServerName[] = "kvd.keelson";

// What a certificate of the authority says of its owner; "" where it is a member's.
struct NameAndRole {
  std::string name;
  std::string role;
};
NameAndRole NameAndRoleOf(X509* certificate);

// Any thread.
class ClusterAuthority {
 public:
  using Clock = std::function<int64_t()>;  // seconds since 1970

  struct FormerKey {
    uint32_t generation = 0;
    int64_t until = 0;
    bool distrusted = false;
    friend bool operator==(const FormerKey&, const FormerKey&) = default;
  };
  struct Keys {
    uint32_t generation = 1;
    std::vector<FormerKey> former = {};
    uint32_t revocations = 0;     // so far; each ends the tokens made before it
    int64_t longest_seconds = 0;  // for which any member has ever issued certificates
    // The revocations since that of an admin, the oldest first: "host", "manager" or "user:NAME".
    // They spare the tokens of all other users.
    std::vector<std::string> latest_revocations = {};
    friend bool operator==(const Keys&, const Keys&) = default;
  };

  // Authorities with another `purpose` don't believe each other. Certificates are good for
  // `valid_seconds`.
  ClusterAuthority(ClusterSecret secret, std::string purpose, int64_t valid_seconds, Clock now);
  ~ClusterAuthority();

  void Use(const Keys& keys);
  Keys keys() const;

  const ClusterSecret& secret() const { return secret_; }
  int64_t Now() const { return now_(); }
  int64_t valid_seconds() const { return valid_seconds_; }

  // The certificates of all authorities that are believed now, in PEM; the one in force first.
  std::string Trusted() const;
  // With those that are distrusted, by whose certificates connections are still made: it is told on
  // them why nothing else works.
  std::string Admitted() const;
  // Certificates in PEM by which former keys vouch for later ones, of the last 200 at least.
  std::string Ladder() const;
  // Whether one of `issuers`, as in a CallerCertificate, is distrusted.
  bool Distrusts(const std::vector<std::string>& issuers) const;

  // A certificate in PEM, with those that vouch for its authority, for the owner of `key`.
  // REQUIRES: CheckRole and CheckIdentityName.
  std::string Issue(const std::string& name, const std::string& role, EVP_PKEY* key) const;
  // The same for a member and its hosts. InvalidArgument for a host that no certificate can name.
  absl::StatusOr<Credentials> IssueForMember(const std::string& name,
                                             std::vector<std::string> hosts) const;

  // A text with which somebody can join as `role` until `expires`.
  std::string MakeToken(const std::string& role, int64_t expires) const;
  // The role. Unauthenticated says why the token is not good.
  absl::StatusOr<std::string> CheckToken(const std::string& token) const;

 private:
  struct State;

  Authority Make(size_t secret, uint32_t generation) const;
  // Certificates by which each key vouches for the next, the newest first.
  std::string Steps(size_t secret, uint32_t newest, uint32_t most) const;
  std::shared_ptr<const State> Current() const;

  const ClusterSecret secret_;
  const std::string purpose_;
  const int64_t valid_seconds_;
  const Clock now_;
  mutable std::mutex mutex_;  // guards state_
  std::shared_ptr<const State> state_;
};

}  // namespace keelson::server
