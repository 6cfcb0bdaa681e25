keelson_library(keelson_budget
  SRCS account.cc budget.cc fair_queue.cc long_read.cc memory_waits.cc traffic.cc write_window.cc
  DEPS keelson_base absl::flat_hash_map absl::strings)
