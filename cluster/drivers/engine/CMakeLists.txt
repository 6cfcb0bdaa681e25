keelson_sanitize_quickly()
keelson_compile_quickly()
keelson_library(keelson_engine
  SRCS container.cc container_api.cc container_body.cc host_config.cc docker.cc exec_api.cc foreign_api.cc frames.cc group_use.cc image_api.cc
       image_name.cc log_decoder.cc log_tail.cc logins.cc network_api.cc operation.cc registry.cc system_api.cc volume_api.cc
       operator_api.cc proxy_login.cc start_check.cc usage_history.cc tool.cc workers.cc
  DEPS keelson_base keelson_model keelson_client_core keelson_subprocess keelson_worker_pool
       PkgConfig::CURL absl::status absl::statusor absl::strings absl::time)
