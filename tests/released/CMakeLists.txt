# What every later version must open.
keelson_test(released_records_test SRCS mirror_records_test.cc site_records_test.cc
  DEPS keelson_agent keelson_discovery keelson_fake_engine keelson_harness keelson_ingress keelson_jobs keelson_mirror)
if(KEELSON_WITH_GRPC)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  add_test(NAME released_data_test
    COMMAND ${Python3_EXECUTABLE} tests/released/released_data_test.py ${CMAKE_BINARY_DIR}/bin
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME released_cluster_test
    COMMAND ${Python3_EXECUTABLE} tests/released/released_cluster_test.py ${CMAKE_BINARY_DIR}/bin
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME released_protocols_test
    COMMAND ${Python3_EXECUTABLE} tests/released/released_protocols_test.py ${CMAKE_BINARY_DIR}/bin
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(released_data_test released_cluster_test released_protocols_test
    PROPERTIES LABELS process TIMEOUT 120)
  add_test(NAME released_programs_test
    COMMAND ${Python3_EXECUTABLE} tests/released/released_programs_test.py ${CMAKE_BINARY_DIR}
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(released_programs_test PROPERTIES LABELS outside TIMEOUT 300)
endif()
