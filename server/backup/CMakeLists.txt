keelson_not_fuzzed()
keelson_library(keelson_backup
  SRCS chain.cc moment.cc replay.cc state_hasher.cc
  DEPS keelson_node keelson_point_in_time keelson_record_file keelson_proto absl::time)
