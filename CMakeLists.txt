cmake_minimum_required(VERSION 3.25)
include(cmake/Version.cmake)
keelson_version(version commit ${CMAKE_CURRENT_SOURCE_DIR})
project(keelson VERSION ${version} LANGUAGES CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
# Without this, position-independent code inlines no function that has an external name.
add_compile_options(-fno-semantic-interposition)

option(KEELSON_WITH_GRPC "Build what links the gRPC library: client, kvctl, tests over the wire" ON)
option(KEELSON_TESTS "Build the tests" ON)
option(KEELSON_MUTANTS "Build the deliberate bugs in; KEELSON_MUTANT=NAME chooses one" OFF)
option(KEELSON_FUZZ "Build the libFuzzer targets (needs clang)" OFF)
option(KEELSON_SANITIZED "The compiler flags have a sanitizer in them" OFF)

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
include(Keelson)

# A part of another project (FetchContent, add_subdirectory): the target keelson::client.
if(NOT PROJECT_IS_TOP_LEVEL)
  foreach(folder base proto client/keelson)
    add_subdirectory(${folder})
  endforeach()
  return()
endif()

set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
# `cmake --install` installs what was built, and builds nothing.
set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY ON)
enable_testing()

foreach(folder base proto raft storage server client cluster kvctl bench tests)
  if(folder STREQUAL "tests" AND NOT KEELSON_TESTS)
    continue()
  endif()
  if(EXISTS ${CMAKE_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
if(KEELSON_WITH_GRPC AND NOT KEELSON_SANITIZED)
  add_subdirectory(deploy/package)
endif()

# Every fuzz target by one name.
if(KEELSON_FUZZ)
  get_property(fuzzers GLOBAL PROPERTY KEELSON_FUZZERS)
  add_custom_target(fuzzers DEPENDS ${fuzzers})
endif()

# All that the tests of a label need, by one name.
foreach(label fast thread process etcd outside mutant)
  get_property(labelled GLOBAL PROPERTY KEELSON_TESTS_${label})
  add_custom_target(${label}_tests)
  if(labelled)
    add_dependencies(${label}_tests ${labelled})
  endif()
endforeach()
