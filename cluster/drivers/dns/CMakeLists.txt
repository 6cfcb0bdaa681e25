keelson_compile_quickly()
keelson_library(keelson_dns_driver SRCS cloudflare.cc lookup.cc programs.cc zone.cc
  DEPS keelson_model keelson_subprocess keelson_web resolv)
