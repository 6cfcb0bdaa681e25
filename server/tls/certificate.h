// What a certificate says.
#pragma once

#include <string>

#include "base/certificate_names.h"
#include "base/ssl_handles.h"

namespace keelson::server {

// SHA-256 of a public key, 32 bytes.
std::string DigestOf(const EVP_PKEY* key);

// The subject as Java writes it for RFC 2253, which is how ZooKeeper's ACLs name it.
std::string SubjectOf(const X509* certificate);

}  // namespace keelson::server
