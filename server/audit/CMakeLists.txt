keelson_sanitize_quickly()
# The record of what callers did.
keelson_library(keelson_audit
  SRCS audit.cc recorded_call.cc request_names.cc
  DEPS keelson_gateway keelson_base keelson_proto absl::status absl::strings absl::str_format
       absl::time)
