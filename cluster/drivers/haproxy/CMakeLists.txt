keelson_compile_quickly()
keelson_library(keelson_haproxy SRCS config.cc proxy.cc runtime.cc
  DEPS keelson_model keelson_subprocess keelson_web)
