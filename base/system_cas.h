// Finds the CAs that the system trusts. A statically linked OpenSSL or libcurl knows only the paths
// of the system that built it.
#pragma once

#include <openssl/x509_vfy.h>

#include <optional>
#include <string>

namespace keelson {

// Returns the first readable file among $SSL_CERT_FILE and the bundles of known systems.
std::optional<std::string> SystemCaFile();

// Adds the system's CAs to `store`. SSL_CERT_FILE and SSL_CERT_DIR work as they do in OpenSSL.
// A system without CAs adds none, so that every verification fails.
void TrustSystemCas(X509_STORE* store);

}  // namespace keelson
