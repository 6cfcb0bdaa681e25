keelson_library(keelson_store_harness
  SRCS expect_same.cc model.cc requests.cc store_harness.cc
  DEPS keelson_mvcc keelson_fs GTest::gtest GTest::gmock)

keelson_test(mvcc_test
  SRCS codec_test.cc count_index_test.cc disk_test.cc write_buffer_test.cc random_test.cc
       large_batch_test.cc lease_keys_test.cc key_table_test.cc large_delete_test.cc store_test.cc table_guard_test.cc version_test.cc
       former_keys_test.cc spill_test.cc flush_test.cc large_values_test.cc damaged_scan_test.cc write_limiter_test.cc
  DEPS keelson_store_harness
  TIMEOUT 300)

keelson_test(mvcc_threads_test
  SRCS threads_test.cc
  DEPS keelson_mvcc keelson_fs
  LABELS fast thread)
