keelson_sanitize_quickly()
keelson_compile_quickly()
keelson_library(keelson_discovery
  SRCS derived_keys.cc dns_state.cc engine_names.cc health_checks.cc index_keeper.cc index_reads.cc registrator.cc registry_keeper.cc
  DEPS keelson_agent keelson_registry)
if(KEELSON_WITH_GRPC)
  keelson_library(keelson_discovery_agent
    SRCS container_files.cc failed_starts.cc foreign_containers.cc guests.cc network_plugin.cc templates.cc
    DEPS keelson_discovery keelson_net PkgConfig::ARCHIVE)
endif()
