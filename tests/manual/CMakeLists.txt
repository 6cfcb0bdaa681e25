if(KEELSON_WITH_GRPC)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  add_test(NAME manual_test
    COMMAND ${Python3_EXECUTABLE} tests/manual/manual_test.py ${CMAKE_BINARY_DIR}/bin
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(manual_test PROPERTIES LABELS process TIMEOUT 120)
endif()
