#include "base/certificate_chain.h"

#include <openssl/err.h>

#include <algorithm>
#include <initializer_list>
#include <string_view>

#include "base/certificate_names.h"
#include "base/check.h"

namespace keelson {
namespace {

// Go's limit. It bounds the work for a peer that shows many certificates with one name.
constexpr int kMaxIssuerChecks = 100;

void FreeCertificateStack(STACK_OF(X509) * stack) { sk_X509_pop_free(stack, X509_free); }
using CertificateStack = std::unique_ptr<STACK_OF(X509), FreeBy<FreeCertificateStack>>;
using VerificationPtr = std::unique_ptr<X509_STORE_CTX, FreeBy<X509_STORE_CTX_free>>;

CertificateStack StackOf(const std::vector<X509*>& certificates) {
  CertificateStack stack(sk_X509_new_null());
  for (X509* const one : certificates) {
    KEELSON_CHECK(X509_add_cert(stack.get(), one, X509_ADD_FLAG_UP_REF) == 1,
                  "there is memory for a list of certificates");
  }
  return stack;
}

VerificationPtr NewVerification(X509_STORE* store, X509* leaf, STACK_OF(X509) * intermediates) {
  VerificationPtr context(X509_STORE_CTX_new());
  KEELSON_CHECK(
      context != nullptr && X509_STORE_CTX_init(context.get(), store, leaf, intermediates) == 1,
      "there is memory to verify a certificate");
  return context;
}

// Go compares names byte for byte, whereas OpenSSL ignores case, spaces and the type of strings.
std::string_view DerOf(const X509_NAME* name) {
  const unsigned char* bytes = nullptr;
  size_t size = 0;
  X509_NAME_get0_der(name, &bytes, &size);
  return {reinterpret_cast<const char*>(bytes), size};
}

// A certificate without the extension has all bits set.
bool AllowsUsage(X509* certificate, ChainRules::Usage usage) {
  const uint32_t wanted = usage == ChainRules::Usage::kServer ? XKU_SSL_SERVER : XKU_SSL_CLIENT;
  return (X509_get_extended_key_usage(certificate) & (wanted | XKU_ANYEKU)) != 0;
}

// A root of version 1 has no extension that could declare it a CA.
bool MaySignCertificates(X509* issuer, bool trusted) {
  if ((X509_get_extension_flags(issuer) & EXFLAG_CA) != 0) return true;
  return trusted && X509_get_version(issuer) == X509_VERSION_1;
}

bool IsOneOf(int nid, std::initializer_list<int> known) {
  return std::find(known.begin(), known.end(), nid) != known.end();
}

bool HasKeyOfGo(const X509* certificate) {
  const EVP_PKEY* const key = X509_get0_pubkey(certificate);
  if (key == nullptr) return false;
  const int type = EVP_PKEY_get_base_id(key);
  if (type != EVP_PKEY_EC) return IsOneOf(type, {EVP_PKEY_RSA, EVP_PKEY_ED25519});
  char curve[64] = "";
  EVP_PKEY_get_group_name(key, curve, sizeof(curve), nullptr);
  return IsOneOf(OBJ_sn2nid(curve),
                 {NID_secp224r1, NID_X9_62_prime256v1, NID_secp384r1, NID_secp521r1});
}

bool HasSignatureOfGo(X509* certificate) {
  int digest = NID_undef;
  int key = NID_undef;
  if (X509_get_signature_info(certificate, &digest, &key, nullptr, nullptr) != 1) return false;
  return key == NID_ED25519 || IsOneOf(digest, {NID_sha256, NID_sha384, NID_sha512});
}

// OpenSSL knows more extensions than Go. A critical one that Go does not know must be refused.
bool HasOnlyCriticalExtensionsOfGo(const X509* certificate) {
  for (int at = -1; (at = X509_get_ext_by_critical(certificate, 1, at)) >= 0;) {
    if (!IsOneOf(OBJ_obj2nid(X509_EXTENSION_get_object(X509_get_ext(certificate, at))),
                 {NID_key_usage, NID_basic_constraints, NID_subject_alt_name, NID_name_constraints,
                  NID_crl_distribution_points, NID_ext_key_usage, NID_certificate_policies,
                  NID_policy_constraints, NID_policy_mappings, NID_inhibit_any_policy})) {
      return false;
    }
  }
  return true;
}

// A depth-first search that tries trusted issuers first, and so prefers a short chain.
class ChainSearch {
 public:
  ChainSearch(const std::vector<X509*>& shown, X509_STORE* trusted, const ChainRules& rules)
      : shown_(shown), rules_(rules), lookup_(NewVerification(trusted, nullptr, nullptr)) {}

  VerifiedChain Run() {
    X509* const leaf = shown_.front();
    path_ = {leaf};
    if (!(IsTrusted(leaf) ? AcceptPath() : ExtendPath())) return {.error = error_};
    VerifiedChain chain{.error = X509_V_OK};
    for (X509* const one : path_) {
      X509_up_ref(one);
      chain.certificates.emplace_back(one);
    }
    return chain;
  }

 private:
  std::vector<X509*> TrustedWithSubject(const X509_NAME* name) {
    const auto& found = held_.emplace_back(X509_STORE_CTX_get1_certs(lookup_.get(), name));
    std::vector<X509*> list;
    list.reserve(static_cast<size_t>(std::max(sk_X509_num(found.get()), 0)));
    for (int i = 0; i < sk_X509_num(found.get()); ++i)
      list.push_back(sk_X509_value(found.get(), i));
    return list;
  }

  static bool Contains(const std::vector<X509*>& list, const X509* certificate) {
    return std::any_of(list.begin(), list.end(),
                       [certificate](const X509* one) { return X509_cmp(one, certificate) == 0; });
  }

  bool IsTrusted(const X509* certificate) {
    return Contains(TrustedWithSubject(X509_get_subject_name(certificate)), certificate);
  }

  // Returns true if the path was extended to an accepted chain.
  bool ExtendPath() {
    for (X509* const issuer : TrustedWithSubject(X509_get_issuer_name(path_.back()))) {
      if (TryIssuer(issuer, /*trusted=*/true)) return true;
    }
    return std::any_of(shown_.begin() + 1, shown_.end(),
                       [this](X509* issuer) { return TryIssuer(issuer, /*trusted=*/false); });
  }

  bool TryIssuer(X509* issuer, bool trusted) {
    X509* const child = path_.back();
    if (DerOf(X509_get_issuer_name(child)) != DerOf(X509_get_subject_name(issuer))) return false;
    if (Contains(path_, issuer) || ++issuer_checks_ > kMaxIssuerChecks) return false;
    EVP_PKEY* const key = X509_get0_pubkey(issuer);
    if (key == nullptr || X509_verify(child, key) != 1) return false;
    if (!MaySignCertificates(issuer, trusted)) return Refuse(X509_V_ERR_INVALID_CA);
    path_.push_back(issuer);
    if (trusted ? AcceptPath() : ExtendPath()) return true;
    path_.pop_back();
    return false;
  }

  // REQUIRES: the path ends in a trusted certificate.
  bool AcceptPath() {
    const CertificateStack intermediates = StackOf({path_.begin(), path_.end() - 1});
    const CertificateStack anchor = StackOf({path_.back()});
    const VerificationPtr check = NewVerification(nullptr, path_.front(), intermediates.get());
    X509_STORE_CTX_set0_trusted_stack(check.get(), anchor.get());
    X509_VERIFY_PARAM* const options = X509_STORE_CTX_get0_param(check.get());
    X509_VERIFY_PARAM_set_flags(options, X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_POLICY_CHECK);
    X509_VERIFY_PARAM_add0_policy(options, OBJ_nid2obj(NID_any_policy));
    X509_VERIFY_PARAM_set_auth_level(options, rules_.security_level);
    if (X509_verify_cert(check.get()) != 1) return Refuse(X509_STORE_CTX_get_error(check.get()));
    for (X509* const one : path_) {
      if (!AllowsUsage(one, rules_.usage)) return Refuse(X509_V_ERR_INVALID_PURPOSE);
      if (!HasOnlyCriticalExtensionsOfGo(one))
        return Refuse(X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION);
      // The signature on the trusted certificate is not used.
      if (!HasKeyOfGo(one) || (one != path_.back() && !HasSignatureOfGo(one))) {
        return Refuse(X509_V_ERR_UNSUPPORTED_SIGNATURE_ALGORITHM);
      }
    }
    return true;
  }

  bool Refuse(int error) {
    error_ = error == X509_V_OK ? X509_V_ERR_UNSPECIFIED : error;
    return false;
  }

  const std::vector<X509*>& shown_;
  const ChainRules& rules_;
  const VerificationPtr lookup_;
  std::vector<CertificateStack> held_;  // owns the trusted certificates that were looked up
  std::vector<X509*> path_;
  int issuer_checks_ = 0;
  int error_ = X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY;
};

}  // namespace

VerifiedChain VerifyChain(const std::vector<X509*>& shown, X509_STORE* trusted,
                          const ChainRules& rules) {
  if (shown.empty()) return {};
  // Rejected candidates leave errors in the thread's queue, which would fail the handshake.
  ERR_set_mark();
  VerifiedChain chain = ChainSearch(shown, trusted, rules).Run();
  if (chain.error == X509_V_OK && rules.host && !IsFor(shown.front(), *rules.host) &&
      !(rules.allow_common_name && IsForByCommonName(shown.front(), *rules.host))) {
    chain = {.error = IsIpAddress(*rules.host) ? X509_V_ERR_IP_ADDRESS_MISMATCH
                                               : X509_V_ERR_HOSTNAME_MISMATCH};
  }
  ERR_pop_to_mark();
  return chain;
}

bool VerifyHandshake(X509_STORE_CTX* handshake, ChainRules rules) {
  std::vector<X509*> shown = {X509_STORE_CTX_get0_cert(handshake)};
  const STACK_OF(X509)* const others = X509_STORE_CTX_get0_untrusted(handshake);
  for (int i = 0; i < sk_X509_num(others); ++i) shown.push_back(sk_X509_value(others, i));
  rules.security_level = X509_VERIFY_PARAM_get_auth_level(X509_STORE_CTX_get0_param(handshake));
  const VerifiedChain chain = VerifyChain(shown, X509_STORE_CTX_get0_store(handshake), rules);
  X509_STORE_CTX_set_error(handshake, chain.error);
  if (chain.error != X509_V_OK) return false;
  std::vector<X509*> verified;
  verified.reserve(chain.certificates.size());
  for (const CertificatePtr& one : chain.certificates) verified.push_back(one.get());
  X509_STORE_CTX_set0_verified_chain(handshake, StackOf(verified).release());
  return true;
}

}  // namespace keelson
