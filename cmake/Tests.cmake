# How the folders of tests/ declare their tests.

# keelson_test(NAME SRCS a_test.cc ... DEPS lib ... [LABELS l ...] [TIMEOUT seconds] [ALONE])
# One ctest entry and one command, bin/NAME. tests/README.md explains the labels; "fast" is the default.
#
# Each compilation reads seconds of headers, so the tests of a folder share two programs:
# FOLDER_fast_tests and FOLDER_server_tests. bin/NAME starts one of them for the tests of SRCS.
# A test that is ALONE has a program of its own, NAME_alone.
function(keelson_test name)
  cmake_parse_arguments(ARG "ALONE" "TIMEOUT" "SRCS;DEPS;LABELS" ${ARGN})
  # Under a sanitizer the release build's tests drive the server (tests/client/CMakeLists.txt).
  if(KEELSON_SANITIZED AND ("process" IN_LIST ARG_LABELS OR "etcd" IN_LIST ARG_LABELS))
    return()
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 120)
  endif()
  if(KEELSON_SANITIZED)
    math(EXPR ARG_TIMEOUT "3 * ${ARG_TIMEOUT}")
  endif()
  if(CMAKE_CROSSCOMPILING)
    math(EXPR ARG_TIMEOUT "10 * ${ARG_TIMEOUT}")
  endif()
  if(NOT ARG_LABELS)
    set(ARG_LABELS fast)
  endif()
  get_filename_component(folder ${CMAKE_CURRENT_SOURCE_DIR} NAME)
  if(ARG_ALONE)
    set(program ${name}_alone)
  elseif("fast" IN_LIST ARG_LABELS)
    set(program ${folder}_fast_tests)
  else()
    set(program ${folder}_server_tests)
  endif()
  keelson_add_to_program(${program} ${name} ${ARG_SRCS})
  target_link_libraries(${program} PRIVATE ${ARG_DEPS})
  add_test(NAME ${name} COMMAND ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/${name}
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${ARG_TIMEOUT} LABELS "${ARG_LABELS}")
  if("thread" IN_LIST ARG_LABELS)
    set_tests_properties(${name} PROPERTIES ENVIRONMENT TSAN_OPTIONS=${KEELSON_TSAN_OPTIONS})
  endif()
  foreach(label ${ARG_LABELS})
    set_property(GLOBAL APPEND PROPERTY KEELSON_TESTS_${label} ${name})
  endforeach()
endfunction()

# keelson_add_to_program(PROGRAM NAME a_test.cc ...): also makes the command and the target NAME.
function(keelson_add_to_program program name)
  if(NOT TARGET ${program})
    add_executable(${program})
    target_link_libraries(${program} PRIVATE keelson_test_main)
    cmake_language(EVAL CODE "cmake_language(DEFER CALL keelson_finish_program ${program})")
  endif()
  set_property(TARGET ${program} APPEND PROPERTY KEELSON_SOURCES ${ARGN})
  list(TRANSFORM ARGN PREPEND / OUTPUT_VARIABLE files)
  list(JOIN files , files)
  string(JOIN " " exec exec ${CMAKE_CROSSCOMPILING_EMULATOR})
  file(GENERATE OUTPUT ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/${name}
    CONTENT "#!/bin/sh\n${exec} '$<TARGET_FILE:${program}>' '--files=${files}' \"$@\"\n"
    FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
  add_custom_target(${name})
  add_dependencies(${name} ${program})
endfunction()

# Runs at the end of the folder, when all sources of the program are known.
function(keelson_finish_program program)
  get_target_property(sources ${program} KEELSON_SOURCES)
  list(REMOVE_DUPLICATES sources)
  keelson_batches(batches ${program} ${sources})
  target_sources(${program} PRIVATE ${batches})
endfunction()

# keelson_fuzz(NAME SRCS a_fuzz.cc ... DEPS lib ...): a libFuzzer target, only with KEELSON_FUZZ.
function(keelson_fuzz name)
  if(NOT KEELSON_FUZZ)
    return()
  endif()
  cmake_parse_arguments(ARG "" "" "SRCS;DEPS" ${ARGN})
  add_executable(${name} ${ARG_SRCS})
  target_compile_options(${name} PRIVATE -fsanitize=fuzzer)
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  target_link_libraries(${name} PRIVATE keelson_options ${ARG_DEPS})
  set_property(GLOBAL APPEND PROPERTY KEELSON_FUZZERS ${name})
endfunction()
