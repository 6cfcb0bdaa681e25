keelson_sanitize_quickly()
keelson_compile_quickly()
keelson_library(keelson_drbd
  SRCS connect.cc driver.cc file_system.cc handler.cc image.cc mounts.cc status.cc system.cc
  DEPS keelson_base keelson_net keelson_subprocess)
