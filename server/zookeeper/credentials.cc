#include "server/zookeeper/credentials.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_format.h"
#include "server/call/call.h"
#include "server/zookeeper/sasl.h"

namespace keelson::server::zookeeper {
namespace {

// A socket that listens on IPv6 shows a client of IPv4 as ::ffff:A.B.C.D.
std::string_view AddressOf(std::string_view peer) {
  std::string_view address = peer.substr(0, peer.rfind(':'));
  if (address.starts_with('[')) address = address.substr(1, address.find_first_of("%]") - 1);
  constexpr std::string_view kMapped = "::ffff:";
  const bool is_mapped = address.starts_with(kMapped) && address.find('.') != address.npos;
  return is_mapped ? address.substr(kMapped.size()) : address;
}

}  // namespace

Credentials::Credentials(const Options& options, std::string_view peer,
                         const CallerCertificate* certificate)
    : options_(options) {
  Add("ip", AddressOf(peer));
  if (certificate != nullptr && !certificate->subject.empty()) Add("x509", certificate->subject);
}

bool Credentials::Has(std::string_view scheme) const {
  return std::any_of(ids_.begin(), ids_.end(),
                     [scheme](auto& id) { return id.scheme() == scheme; });
}

bool Credentials::Add(std::string_view scheme, std::string_view id) {
  for (const v1::ZooKeeperId& known : ids_) {
    if (known.scheme() == scheme && known.id() == id) return true;
  }
  bytes_ += scheme.size() + id.size();
  if (bytes_ > kMaxBytes) return false;
  v1::ZooKeeperId& added = *ids_.Add();
  added.set_scheme(std::string(scheme));
  added.set_id(std::string(id));
  return true;
}

bool Credentials::Authenticate(std::string_view scheme, std::string_view secret) {
  if (scheme == "ip" || scheme == "x509") return Has(scheme);
  if (scheme != "digest") return false;
  const std::string id = DigestIdOf(secret);
  return Add(scheme, id) && (id != options_.super_digest || Add(kSuperScheme, ""));
}

std::optional<std::string> Credentials::ContinueSasl(std::string_view token, const Random& random) {
  if (options_.sasl_passwords.empty()) return std::nullopt;
  if (!nonce_) {
    const uint64_t first = random();
    nonce_ = absl::StrFormat("%016x%016x", first, random());
    return SaslChallenge(*nonce_);
  }
  const auto proof = CheckSaslResponse(token, *std::exchange(nonce_, {}), options_.sasl_passwords);
  if (!proof || !Add("sasl", proof->user)) return std::nullopt;
  return proof->last_message;
}

}  // namespace keelson::server::zookeeper
