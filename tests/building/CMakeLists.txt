find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME dev_test COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/dev_test.py)
add_test(NAME ports_test COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/ports_test.py)
set_tests_properties(dev_test ports_test PROPERTIES LABELS fast TIMEOUT 60)
