add_executable(fencing_worker worker.cc)
target_link_libraries(fencing_worker PRIVATE keelson_client)
keelson_test(fencing_test
  SRCS fencing_test.cc lane.cc
  DEPS keelson_client keelson_harness LABELS process TIMEOUT 240)
add_dependencies(fencing_test kvd fencing_worker)
set_tests_properties(fencing_test PROPERTIES ENVIRONMENT "KEELSON_TEST_SERVER=$<TARGET_FILE:kvd>")
add_test(NAME fencing_test_etcd COMMAND ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/fencing_test)
set_tests_properties(fencing_test_etcd PROPERTIES LABELS etcd TIMEOUT 240
  ENVIRONMENT KEELSON_TEST_SERVER=etcd)
