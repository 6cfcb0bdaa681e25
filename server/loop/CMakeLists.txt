keelson_not_fuzzed()
keelson_library(keelson_server_loop
  SRCS asio_loop.cc busy_poll.cc host_resolver.cc mailbox.cc open_files.cc system_random.cc thread_runner.cc threaded_loop.cc
  DEPS absl::statusor absl::strings keelson_base keelson_worker_pool keelson_asio)
