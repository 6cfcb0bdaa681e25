keelson_sanitize_quickly()
# Fully optimized, because services wait for the checksums.
keelson_library(keelson_rsync SRCS blocks.cc copy.cc listing.cc process.cc ranges.cc
  DEPS keelson_base keelson_subprocess absl::status absl::statusor absl::strings absl::time)
