# The checks themselves need root and Docker; ./dev containers runs them.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME lab_runner_test COMMAND ${Python3_EXECUTABLE} -m unittest lab.runner_test
  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}/tests)
set_tests_properties(lab_runner_test PROPERTIES LABELS fast TIMEOUT 60)
