keelson_compile_quickly()
keelson_library(keelson_web SRCS acme.cc client_hello.cc http.cc x509.cc
  DEPS keelson_base keelson_os OpenSSL::SSL PkgConfig::CURL absl::status absl::statusor absl::strings absl::time)
