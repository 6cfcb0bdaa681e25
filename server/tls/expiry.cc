#include "server/tls/expiry.h"

#include <openssl/err.h>

#include <algorithm>

namespace keelson::server {
namespace {

bool ExpiresBefore(const X509* one, const X509* other) {
  return ASN1_TIME_compare(X509_get0_notAfter(one), X509_get0_notAfter(other)) < 0;
}

bool HasExpired(const X509* one) { return X509_cmp_current_time(X509_get0_notAfter(one)) < 0; }

// Returns the first certificate to expire in the chain of `certificate` that lasts longest. Each
// of the `issuers` is tried once in a chain.
const X509* WeakestOfChain(X509* certificate, const std::vector<X509*>& issuers) {
  const X509* best = nullptr;
  for (X509* const issuer : issuers) {
    if (X509_NAME_cmp(X509_get_issuer_name(certificate), X509_get_subject_name(issuer)) != 0 ||
        X509_verify(certificate, X509_get0_pubkey(issuer)) != 1) {
      continue;
    }
    std::vector<X509*> rest = issuers;
    std::erase_if(rest, [issuer](const X509* one) {
      return EVP_PKEY_eq(X509_get0_pubkey(one), X509_get0_pubkey(issuer)) == 1;
    });
    const X509* const weakest = WeakestOfChain(issuer, rest);
    if (best == nullptr || ExpiresBefore(best, weakest)) best = weakest;
  }
  return best != nullptr && ExpiresBefore(best, certificate) ? best : certificate;
}

bool HasSuccessor(const X509* ca, const std::vector<CertificatePtr>& cas) {
  return std::any_of(cas.begin(), cas.end(), [ca](const CertificatePtr& other) {
    return X509_subject_name_cmp(ca, other.get()) == 0 && ExpiresBefore(ca, other.get());
  });
}

}  // namespace

const X509* FirstToExpire(const std::vector<CertificatePtr>& shown,
                          const std::vector<CertificatePtr>& cas) {
  std::vector<X509*> issuers;
  for (size_t i = 1; i < shown.size(); ++i) issuers.push_back(shown[i].get());
  for (const CertificatePtr& ca : cas) issuers.push_back(ca.get());
  const X509* first = WeakestOfChain(shown.front().get(), issuers);
  ERR_clear_error();
  const bool all_expired = std::all_of(
      cas.begin(), cas.end(), [](const CertificatePtr& ca) { return HasExpired(ca.get()); });
  for (const CertificatePtr& ca : cas) {
    if (HasSuccessor(ca.get(), cas) || (HasExpired(ca.get()) && !all_expired)) continue;
    if (ExpiresBefore(ca.get(), first)) first = ca.get();
  }
  return first;
}

}  // namespace keelson::server
