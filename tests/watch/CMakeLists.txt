add_library(keelson_watch_testing STATIC fakes.cc)
target_link_libraries(keelson_watch_testing PUBLIC keelson_options keelson_watch keelson_proto
                      keelson_mvcc GTest::gtest GTest::gmock)
# The service's own source: all of server/api would bring the node and the store along.
keelson_test(watch_test
  SRCS watch_create_test.cc watch_start_test.cc watch_events_test.cc watch_progress_test.cc
       watch_slow_test.cc watch_catch_up_test.cc watch_large_test.cc watch_install_test.cc watch_stream_test.cc
       watch_structures_test.cc watch_service_test.cc
       ${CMAKE_SOURCE_DIR}/server/v3/watch_service.cc
  DEPS keelson_budget keelson_watch_testing)
keelson_test(watch_model_test
  SRCS watch_model_test.cc
  DEPS keelson_watch_testing)
keelson_test(watch_load_test
  SRCS watch_load_test.cc
  DEPS keelson_watch_testing)
keelson_test(watch_store_test
  SRCS watch_store_test.cc
  DEPS keelson_watch_testing keelson_mvcc keelson_fs)
