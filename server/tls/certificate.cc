#include "server/tls/certificate.h"

#include "base/check.h"
#include "base/sha256.h"

namespace keelson::server {

std::string DigestOf(const EVP_PKEY* key) {
  unsigned char* bytes = nullptr;
  const int size = i2d_PUBKEY(key, &bytes);
  KEELSON_CHECK(size > 0, "a key that was read has a form");
  Sha256 digest;
  digest.Add({reinterpret_cast<const char*>(bytes), static_cast<size_t>(size)});
  OPENSSL_free(bytes);
  return digest.Finish();
}

}  // namespace keelson::server
