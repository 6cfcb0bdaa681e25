keelson_not_fuzzed()
keelson_library(keelson_log SRCS logger.cc log_output.cc
  DEPS absl::strings absl::str_format absl::statusor Threads::Threads)
