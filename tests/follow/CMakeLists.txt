if(KEELSON_WITH_GRPC AND NOT KEELSON_SANITIZED)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  foreach(name follow links mirror standby switches)
    add_test(NAME ${name}_process_test
      COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py ${CMAKE_BINARY_DIR}/bin)
    set_tests_properties(${name}_process_test PROPERTIES LABELS process TIMEOUT 400)
  endforeach()
endif()
