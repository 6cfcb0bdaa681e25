#include "base/system_cas.h"

#include <openssl/err.h>
#include <openssl/x509.h>
#include <unistd.h>

#include <array>
#include <cstdlib>

namespace keelson {
namespace {

constexpr std::array kSystemCaBundles = {
    "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Arch
    "/etc/pki/tls/certs/ca-bundle.crt",                   // Red Hat, Amazon Linux
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora
    "/etc/ssl/ca-bundle.pem",                             // SUSE
    "/etc/ssl/cert.pem",                                  // macOS
};

// NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment meanwhile
const char* CaFileOfEnvironment() { return std::getenv(X509_get_default_cert_file_env()); }

}  // namespace

std::optional<std::string> SystemCaFile() {
  const char* const chosen = CaFileOfEnvironment();
  if (chosen != nullptr && ::access(chosen, R_OK) == 0) return chosen;
  for (const char* bundle : kSystemCaBundles) {
    if (::access(bundle, R_OK) == 0) return bundle;
  }
  return std::nullopt;
}

void TrustSystemCas(X509_STORE* store) {
  X509_STORE_set_default_paths(store);
  // In both cases OpenSSL has already read the right file.
  if (CaFileOfEnvironment() != nullptr || ::access(X509_get_default_cert_file(), R_OK) == 0) return;
  const auto bundle = SystemCaFile();
  if (bundle && X509_STORE_load_file(store, bundle->c_str()) != 1) ERR_clear_error();
}

}  // namespace keelson
