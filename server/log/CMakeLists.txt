keelson_not_fuzzed()
keelson_library(keelson_log SRCS log_output.cc
  DEPS absl::strings absl::statusor Threads::Threads)
