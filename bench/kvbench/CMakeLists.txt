keelson_sanitize_quickly()
keelson_library(kvbench_lib
  SRCS call_sequence.cc channel.cc cluster.cc decode.cc h2_connection.cc histogram.cc hpack.cc json_writer.cc
       keepalive_load.cc keyspace.cc load.cc op_builder.cc options.cc options_table.cc poller.cc
       report.cc run.cc scan.cc stats.cc tls.cc tools.cc unary.cc watch_load.cc wire.cc
  DEPS keelson_base keelson_command_line OpenSSL::SSL PkgConfig::NGHTTP2 Threads::Threads absl::flat_hash_map absl::function_ref
       absl::status absl::statusor absl::strings absl::str_format)

add_executable(kvbench main.cc)
target_link_libraries(kvbench PRIVATE kvbench_lib)
