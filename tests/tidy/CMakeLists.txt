find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME tidy COMMAND ${Python3_EXECUTABLE} tests/tidy/tidy.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
# Its own test: that it catches each kind of violation.
add_test(NAME tidy_test COMMAND ${Python3_EXECUTABLE} tests/tidy/tidy_test.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME new_code_test COMMAND ${Python3_EXECUTABLE} tests/tidy/new_code_test.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(tidy tidy_test new_code_test PROPERTIES LABELS fast TIMEOUT 180)
