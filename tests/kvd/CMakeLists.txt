# What kvd makes of its command line, and what it tells of itself.
keelson_test(kvd_test
  SRCS auth_flags_test.cc certificates_test.cc client_port_test.cc compaction_log_test.cc config_file_test.cc contact_log_test.cc flags_test.cc
       initial_cluster_test.cc join_test.cc process_stats_test.cc recent_health_test.cc request_stats_test.cc tls_flags_test.cc cache_sizes_test.cc
  DEPS keelson_kvd keelson_harness)
keelson_test(monitor_test SRCS monitor_test.cc DEPS keelson_kvd keelson_harness LABELS fast thread)
