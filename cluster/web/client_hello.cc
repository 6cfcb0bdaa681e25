#include "cluster/web/client_hello.h"

#include <openssl/ssl.h>

#include <memory>

#include "base/check.h"

namespace keelson::web {

std::string NewClientHello() {
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(SSL_CTX_new(TLS_client_method()),
                                                                  SSL_CTX_free);
  const std::unique_ptr<SSL, decltype(&SSL_free)> session(SSL_new(context.get()), SSL_free);
  KEELSON_CHECK(session != nullptr, "OpenSSL creates a session");
  SSL_set_bio(session.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_connect(session.get());
  BIO* output = SSL_get_wbio(session.get());
  std::string hello(BIO_ctrl_pending(output), '\0');
  BIO_read(output, hello.data(), static_cast<int>(hello.size()));
  return hello;
}

}  // namespace keelson::web
