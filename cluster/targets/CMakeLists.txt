keelson_compile_quickly()
keelson_library(keelson_targets
  SRCS definition.cc open.cc probe.cc recovery_file.cc
  DEPS keelson_client_core keelson_model keelson_restic)
