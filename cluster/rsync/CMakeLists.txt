keelson_sanitize_quickly()
keelson_compile_quickly()
keelson_library(keelson_rsync SRCS copy.cc listing.cc process.cc
  DEPS keelson_base keelson_subprocess absl::status absl::statusor absl::strings absl::time)
