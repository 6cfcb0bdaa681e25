#include "base/md5.h"

#include <openssl/evp.h>

#include "base/check.h"

namespace keelson {

std::string Md5(std::string_view data) {
  std::string digest(EVP_MAX_MD_SIZE, '\0');
  unsigned int size = 0;
  const int done =
      EVP_Digest(data.data(), data.size(), reinterpret_cast<unsigned char*>(digest.data()), &size,
                 EVP_md5(), nullptr);
  KEELSON_CHECK(done == 1, "the library has MD5");
  digest.resize(size);
  return digest;
}

}  // namespace keelson
