keelson_test(protocols_test SRCS jaas_test.cc multi_work_test.cc pattern_test.cc
  DEPS keelson_apply_harness keelson_zookeeper)
keelson_test(protocols_member_test SRCS member_test.cc DEPS keelson_node_cluster)

keelson_fuzz(fuzz_zookeeper SRCS fuzz_zookeeper.cc DEPS keelson_node_cluster)
keelson_fuzz(fuzz_zookeeper_files SRCS fuzz_zookeeper_files.cc DEPS keelson_zookeeper_import)
keelson_fuzz(fuzz_v2 SRCS fuzz_v2.cc DEPS keelson_node_cluster keelson_v2)

if(KEELSON_WITH_GRPC AND NOT KEELSON_SANITIZED)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  foreach(name budget conversion glob large_change replace revert v2 watch zookeeper)
    add_test(NAME ${name}_process_test
      COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py ${CMAKE_BINARY_DIR}/bin)
    set_tests_properties(${name}_process_test PROPERTIES LABELS process TIMEOUT 240)
  endforeach()
  add_test(NAME network_faults_test
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/network_faults_test.py ${CMAKE_BINARY_DIR}/bin)
  set_tests_properties(network_faults_test PROPERTIES LABELS process TIMEOUT 240 SKIP_RETURN_CODE 77)
  add_test(NAME differential_v2
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/v2_differential_test.py ${CMAKE_BINARY_DIR}/bin 2000)
  add_test(NAME differential_sizes
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/sizes_differential_test.py ${CMAKE_BINARY_DIR}/bin 2)
  set_tests_properties(differential_sizes differential_v2 PROPERTIES LABELS etcd TIMEOUT 240 SKIP_RETURN_CODE 77)
endif()
