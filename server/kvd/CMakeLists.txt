keelson_sanitize_quickly()
keelson_library(keelson_kvd
  SRCS admin_token.cc auth_flags.cc backup_commands.cc client_port.cc compaction_log.cc config_file.cc contact_log.cc debug_vars.cc flag_checks.cc flag_sources.cc
       flag_table.cc flag_urls.cc flag_value.cc flags.cc http_side.cc initial_cluster.cc inspect_command.cc join.cc
       certificates.cc other_protocols.cc own_certificate.cc kvd.cc lookout.cc metrics.cc monitor.cc observed.cc problems.cc process_stats.cc
       recent_health.cc request_stats.cc secret_file.cc service_manager.cc snapshot_command.cc start_line.cc tls_flags.cc users.cc
       zookeeper_flags.cc founder_guard.cc auto_join.cc auto_join_rules.cc member_reconciler.cc reset_auth.cc cache_sizes.cc convert_command.cc
  DEPS keelson_v2 keelson_zookeeper keelson_zookeeper_export keelson_zookeeper_import keelson_v3 keelson_audit keelson_node keelson_server_peer keelson_server_loop keelson_rpc keelson_tls keelson_fs
       keelson_command_line keelson_log keelson_logger keelson_metrics_text keelson_yaml absl::strings absl::str_format absl::time)

add_executable(kvd main.cc)
target_compile_definitions(kvd PRIVATE KEELSON_ARCHITECTURE="${CMAKE_SYSTEM_PROCESSOR}")
target_link_libraries(kvd PRIVATE keelson_kvd keelson_version)
keelson_jemalloc(kvd)
set_target_properties(kvd PROPERTIES KEELSON_STATIC_ROCKSDB ON)
