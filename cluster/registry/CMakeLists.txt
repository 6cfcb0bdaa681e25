keelson_sanitize_quickly()
keelson_compile_quickly()
keelson_library(keelson_registry SRCS catalog.cc layouts.cc live_file.cc template.cc watched_keys.cc
  DEPS keelson_model keelson_client_core)
