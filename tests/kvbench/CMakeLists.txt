keelson_test(kvbench_test
  SRCS call_sequence_test.cc decode_test.cc grpc_reader_test.cc h2_connection_test.cc histogram_test.cc hpack_test.cc
       keyspace_test.cc load_test.cc options_test.cc scripted_server.cc stats_test.cc wire_test.cc
  DEPS kvbench_lib keelson_proto)

find_package(Python3 COMPONENTS Interpreter)
if(Python3_FOUND)
  add_test(NAME bench_compare_test
           COMMAND ${Python3_EXECUTABLE} -m unittest discover -s bench/compare -p "*_test.py"
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(bench_compare_test PROPERTIES TIMEOUT 60 LABELS fast)
endif()
