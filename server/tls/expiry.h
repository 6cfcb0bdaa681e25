// Finds the certificate whose expiry will break a port first.
#pragma once

#include <vector>

#include "base/ssl_handles.h"

namespace keelson::server {

// `shown` is a member's certificate followed by its intermediates, and `cas` is its CA file.
// Returns the first to expire of the certificate, its issuers, and the CAs. An issuer or CA that
// has a successor with the same name does not count, nor does an expired CA beside a valid one
// unless the certificate depends on it. REQUIRES: `shown` is not empty.
const X509* FirstToExpire(const std::vector<CertificatePtr>& shown,
                          const std::vector<CertificatePtr>& cas);

}  // namespace keelson::server
