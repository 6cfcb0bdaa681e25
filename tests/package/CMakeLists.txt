# Projects outside of this tree that use the library. ./dev package --test runs debian_test.py.
if(KEELSON_WITH_GRPC)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  set(command ${Python3_EXECUTABLE} tests/package/package_test.py ${CMAKE_BINARY_DIR})
  add_test(NAME package_test COMMAND ${command} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME fetch_content_test COMMAND ${command} --part WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(package_test fetch_content_test PROPERTIES LABELS outside TIMEOUT 600)
  set_property(GLOBAL APPEND PROPERTY KEELSON_TESTS_outside keelson_archive kvctl kvd)
endif()
