# TLS as a machine over bytes, and the certificates that it goes by. Knows no socket.
keelson_library(keelson_tls
  SRCS authority.cc certificate.cc cluster_authority.cc cluster_secret.cc jws.cc jwt.cc
       expiry.cc pem.cc tls_context.cc tls_material.cc
       tls_session.cc
  DEPS keelson_base keelson_proto OpenSSL::SSL OpenSSL::Crypto absl::status absl::statusor absl::strings
       absl::flat_hash_map)
