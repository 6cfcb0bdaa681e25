#include "server/tls/cluster_authority.h"

#include <openssl/crypto.h>

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/check.h"
#include "proto/keelson/authority.pb.h"
#include "server/tls/certificate.h"

namespace keelson::server {
namespace {

constexpr char kDomain[] = ".keelson";
constexpr char kTokenMark[] = "keelson1.";

// Steps of a ladder. What is shown at each handshake must be short: each step costs both sides half
// a millisecond, and Java's clients take ten certificates.
constexpr uint32_t kMostShownSteps = 3;
constexpr uint32_t kMostSteps = 200;

// What the certificates of `role` are for: "h1.host.keelson".
std::string ServerNameOf(const std::string& name, const std::string& role) {
  return absl::StrCat(name, ".", role, kDomain);
}

std::string ProofOf(const ClusterSecret& secret, size_t number, const v1::JoinToken& token) {
  std::string text = absl::StrCat("token ", token.role(), " ", token.expires(), " ", token.pin());
  if (token.revocations() > 0) absl::StrAppend(&text, " ", token.revocations());
  return secret.ProofOf(number, text);
}

absl::Status BadToken(absl::string_view why) {
  return absl::UnauthenticatedError(
      absl::StrCat("keelson: the token ", why, "; `kvctl token create` makes one"));
}

// A host may have kept its own token and a member's admin.token, and an admin may have made any
// token. Neither a host nor a user gets the token of another user.
bool OutlastsRevocations(const v1::JoinToken& token, const ClusterAuthority::Keys& keys) {
  if (token.revocations() >= keys.revocations) return true;
  const uint32_t since = keys.revocations - token.revocations();
  const std::vector<std::string>& latest = keys.latest_revocations;
  if (!token.role().starts_with(kUserRole) || since > latest.size()) return false;
  return std::none_of(latest.end() - since, latest.end(), [&token](const std::string& revoked) {
    return absl::EqualsIgnoreCase(revoked, token.role());
  });
}

}  // namespace

absl::Status CheckRole(const std::string& role) {
  if (role == kHostRole || role == kManagerRole || role == kAdminRole) return absl::OkStatus();
  absl::string_view user = role;
  if (absl::ConsumePrefix(&user, absl::StrCat(kUserRole, ":"))) {
    return CheckIdentityName(std::string(user));
  }
  return absl::InvalidArgumentError(
      absl::StrCat("keelson: there is no role \"", absl::CHexEscape(role),
                   "\"; there are host, manager, admin, and user:NAME for one of the users"));
}

absl::Status CheckIdentityName(const std::string& name) {
  constexpr size_t kLongest = 63;
  const bool good = !name.empty() && name.size() <= kLongest &&
                    std::all_of(name.begin(), name.end(), [](unsigned char c) {
                      return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_';
                    });
  if (good) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("keelson: \"", absl::CHexEscape(name.substr(0, 2 * kLongest)),
                   "\" can't be a name: it has 1 to 63 letters, digits, '.', '-' or '_'"));
}

NameAndRole NameAndRoleOf(X509* certificate) {
  const std::string name = CommonNameOf(certificate);
  for (const char* role : {kAdminRole, kManagerRole, kHostRole, kUserRole}) {
    if (IsFor(certificate, ServerNameOf(name, role))) return {name, role};
  }
  return {};
}

struct ClusterAuthority::State {
  struct Known {
    Authority authority;
    int64_t until = INT64_MAX;
    bool distrusted = false;
  };
  Keys keys;
  std::vector<Known> known;                  // the first one signs
  std::string ladder;                        // of the last steps that lead to it
  std::string whole_ladder;                  // of all of them
  std::vector<std::string> distrusted = {};  // digests of keys

  std::string Certs(int64_t now, bool distrusted_too) const {
    std::string certs;
    for (const Known& one : known) {
      if (one.until > now && (distrusted_too || !one.distrusted)) {
        absl::StrAppend(&certs, one.authority.cert());
      }
    }
    return certs;
  }
};

ClusterAuthority::ClusterAuthority(ClusterSecret secret, std::string purpose, int64_t valid_seconds,
                                   Clock now)
    : secret_(std::move(secret)),
      purpose_(std::move(purpose)),
      valid_seconds_(valid_seconds),
      now_(std::move(now)) {
  Use({});
}

ClusterAuthority::~ClusterAuthority() = default;

Authority ClusterAuthority::Make(size_t secret, uint32_t generation) const {
  constexpr int64_t kBegin = 1577836800;  // of 2020
  constexpr int64_t kCentury = int64_t{36525} * 24 * 3600;
  KeyPtr key = secret_.KeyFor(secret, absl::StrCat(purpose_, " ", generation));
  const std::string digest = DigestOf(key.get());
  const std::string name = absl::StrCat(
      "keelson ", purpose_, " ", absl::BytesToHexString(absl::string_view(digest).substr(0, 4)));
  return Authority::Make(name, kBegin, kCentury, std::move(key));
}

std::string ClusterAuthority::Steps(size_t secret, uint32_t newest, uint32_t most) const {
  std::string steps;
  Authority later = Make(secret, newest);
  for (uint32_t step = newest; step > 1 && newest - step < most; --step) {
    Authority former = Make(secret, step - 1);
    steps += former.Vouch(later);
    later = std::move(former);
  }
  return steps;
}

// Who verifies a chain may follow only the first one that it finds. So there is one way in the
// short ladder: through the secrets, then through the keys of the last one, which most clients know
// while secrets are replaced.
void ClusterAuthority::Use(const Keys& keys) {
  const auto state = std::make_shared<State>();
  state->keys = keys;
  for (size_t secret = 0; secret < secret_.size(); ++secret) {
    state->known.push_back({Make(secret, keys.generation)});
    for (const auto& [generation, until, distrusted] : keys.former) {
      if (until <= Now()) continue;
      state->known.push_back({Make(secret, generation), until, distrusted});
      if (distrusted) state->distrusted.push_back(state->known.back().authority.digest());
    }
    if (secret > 0) {
      state->ladder += Make(secret, keys.generation).Vouch(Make(secret - 1, keys.generation));
    }
  }
  state->whole_ladder = state->ladder;
  for (size_t secret = 0; secret < secret_.size(); ++secret) {
    state->whole_ladder += Steps(secret, keys.generation, kMostSteps);
  }
  state->ladder += Steps(secret_.size() - 1, keys.generation, kMostShownSteps);
  const std::lock_guard lock(mutex_);
  state_ = state;
}

std::shared_ptr<const ClusterAuthority::State> ClusterAuthority::Current() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

ClusterAuthority::Keys ClusterAuthority::keys() const { return Current()->keys; }

std::string ClusterAuthority::Trusted() const { return Current()->Certs(Now(), false); }
std::string ClusterAuthority::Admitted() const { return Current()->Certs(Now(), true); }

std::string ClusterAuthority::Ladder() const { return Current()->whole_ladder; }

bool ClusterAuthority::Distrusts(const std::vector<std::string>& issuers) const {
  const auto state = Current();
  return std::any_of(issuers.begin(), issuers.end(), [&state](const std::string& key) {
    const auto& distrusted = state->distrusted;
    return std::find(distrusted.begin(), distrusted.end(), key) != distrusted.end();
  });
}

std::string ClusterAuthority::Issue(const std::string& name, const std::string& role,
                                    EVP_PKEY* key) const {
  CertificateWish wish;
  wish.common_name = name;
  wish.hosts = {ServerNameOf(name, role)};
  // A manager does what a host does, too.
  if (role == kManagerRole) wish.hosts.push_back(ServerNameOf(name, kHostRole));
  wish.now = Now();
  wish.valid_seconds = valid_seconds_;
  wish.for_server = role != kAdminRole;
  const auto state = Current();
  const auto cert = state->known.front().authority.IssueFor(key, wish);
  KEELSON_CHECK(cert.ok(), "a checked name can stand in a certificate");
  return absl::StrCat(*cert, state->ladder);
}

absl::StatusOr<Credentials> ClusterAuthority::IssueForMember(const std::string& name,
                                                             std::vector<std::string> hosts) const {
  CertificateWish wish;
  wish.common_name = name;
  wish.hosts = std::move(hosts);
  wish.hosts.emplace_back(kMemberServerName);
  wish.now = Now();
  wish.valid_seconds = valid_seconds_;
  const auto state = Current();
  auto made = state->known.front().authority.Issue(wish);
  if (made.ok()) made->cert += state->ladder;
  return made;
}

std::string ClusterAuthority::MakeToken(const std::string& role, int64_t expires) const {
  const auto state = Current();
  v1::JoinToken token;
  token.set_role(role);
  token.set_expires(expires);
  token.set_pin(state->known.front().authority.pin());
  token.set_revocations(state->keys.revocations);
  token.set_proof(ProofOf(secret_, 0, token));
  return absl::StrCat(kTokenMark, absl::WebSafeBase64Escape(token.SerializeAsString()));
}

absl::StatusOr<std::string> ClusterAuthority::CheckToken(const std::string& token) const {
  constexpr size_t kLongest = 1024;
  absl::string_view text = absl::StripAsciiWhitespace(token);
  std::string bytes;
  v1::JoinToken said;
  if (token.size() > kLongest || !absl::ConsumePrefix(&text, kTokenMark) ||
      !absl::WebSafeBase64Unescape(text, &bytes) || !said.ParseFromString(bytes)) {
    return BadToken("is incomplete or malformed");
  }
  for (size_t number = 0; number < secret_.size(); ++number) {
    const std::string proof = ProofOf(secret_, number, said);
    if (said.proof().size() != proof.size() ||
        CRYPTO_memcmp(proof.data(), said.proof().data(), proof.size()) != 0) {
      continue;
    }
    if (said.expires() <= Now()) return BadToken("has ended");
    if (!OutlastsRevocations(said, keys())) {
      return BadToken("is no longer valid, because revoking an identity ends all earlier tokens");
    }
    return said.role();
  }
  return BadToken("belongs to another cluster, or was altered");
}

}  // namespace keelson::server
