keelson_sanitize_quickly()
keelson_compile_quickly()
keelson_library(keelson_engine SRCS container.cc container_body.cc docker.cc frames.cc group_use.cc image_name.cc image_transfer.cc logins.cc tool.cc workers.cc
  DEPS keelson_base keelson_subprocess keelson_client_core PkgConfig::CURL absl::status absl::statusor absl::strings
       absl::time)
