# Compiler settings and the functions with which every folder declares what it builds.

find_package(Threads REQUIRED)
find_package(absl REQUIRED)
# Since version 22 protobuf needs Abseil, which only its own CMake package knows. Debian has none.
find_package(Protobuf CONFIG QUIET)
if(NOT Protobuf_FOUND)
  find_package(Protobuf REQUIRED)
endif()
find_package(OpenSSL REQUIRED)
if(KEELSON_WITH_GRPC)
  find_package(gRPC CONFIG REQUIRED)
endif()
# Another project that has Keelson as a part of it takes the client library alone.
if(PROJECT_IS_TOP_LEVEL)
  find_package(GTest REQUIRED)
  find_package(PkgConfig REQUIRED)
  pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
  pkg_check_modules(LIBYAML REQUIRED IMPORTED_TARGET yaml-0.1)
  pkg_check_modules(URING REQUIRED IMPORTED_TARGET liburing)
  pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl)
  if(KEELSON_WITH_GRPC)
    pkg_check_modules(ARCHIVE REQUIRED IMPORTED_TARGET libarchive)
  endif()
  # These libraries have no package for CMake on every system. A missing one should not stop the
  # build only after minutes.
  foreach(header asio.hpp rocksdb/db.h snappy.h xxhash.h zlib.h kainjow/mustache.hpp)
    find_file(KEELSON_HEADER_${header} ${header} REQUIRED)
  endforeach()
  # GCC would look for memory that it can free, which takes a twentieth of the time.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    string(APPEND CMAKE_CXX_FLAGS " --param=ggc-min-heapsize=4000000")
  endif()
  find_program(CCACHE ccache)
  if(CCACHE)
    # In its depend mode ccache does not run the preprocessor a second time. Huge pages spare the
    # compiler page faults.
    set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_DEPEND=1
      GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864 ${CCACHE})
  endif()
endif()

add_library(keelson_options INTERFACE)
target_include_directories(keelson_options INTERFACE ${PROJECT_SOURCE_DIR})
target_include_directories(keelson_options SYSTEM INTERFACE ${PROJECT_BINARY_DIR}/gen)
if(KEELSON_MUTANTS)
  target_compile_definitions(keelson_options INTERFACE KEELSON_MUTANTS)
endif()
if(PROJECT_IS_TOP_LEVEL)
  target_compile_options(keelson_options INTERFACE -Wall -Wextra -Wshadow -Wnon-virtual-dtor)
  # The presets turn it on. A build directory that is older than the option keeps its flags.
  set(was_configured OFF)
  if(EXISTS ${PROJECT_BINARY_DIR}/build.ninja)
    set(was_configured ON)
  endif()
  option(KEELSON_WERROR "Treat warnings as errors" ${was_configured})
  if(KEELSON_WERROR)
    target_compile_options(keelson_options INTERFACE -Werror)
  endif()
endif()
# GCC 12 warns wrongly about moved-from optionals and inlined string copies at -O2.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  target_compile_options(keelson_options INTERFACE
    -Wno-maybe-uninitialized -Wno-restrict -Wno-stringop-overflow -Wno-array-bounds
    -Wno-tsan  # Asio has fences, which TSan does not model; its mutexes are enough
    # It takes the sources of a batch for headers, which should have no anonymous namespace.
    -Wno-subobject-linkage)
else()
  # Clang also warns where a name hides one of another source in the batch; GCC finds the others.
  target_compile_options(keelson_options INTERFACE -Wno-shadow)
  if(KEELSON_SANITIZED)
    # Clang 14 can't compile coroutines that are no members with it: "Cannot represent a difference
    # across sections".
    target_compile_options(keelson_options INTERFACE -fno-sanitize=function)
  endif()
endif()

# Standalone Asio, header only; never Boost.
add_library(keelson_asio INTERFACE)
target_compile_definitions(keelson_asio INTERFACE
  ASIO_STANDALONE ASIO_NO_DEPRECATED ASIO_NO_TYPEID
  # Else Asio picks malloc or operator new per file, by which standard header came first: their
  # mix in one binary frees what the other allocated.
  ASIO_DISABLE_STD_ALIGNED_ALLOC)
target_compile_options(keelson_asio INTERFACE -fexceptions)  # also in tests
target_link_libraries(keelson_asio INTERFACE Threads::Threads)

# RocksDB as Debian ships it (its CMake package asks for more than we need). Shared, so that tests
# link fast; a target with the property KEELSON_STATIC_ROCKSDB gets the archive, whose
# thread-local counters cost a register instead of a call at every comparison of keys.
add_library(keelson_rocksdb INTERFACE)
# Other systems lack the archive, or build it with other dependencies.
set(static_rocksdb 0)
if(EXISTS /etc/debian_version)
  set(static_rocksdb "$<BOOL:$<TARGET_PROPERTY:KEELSON_STATIC_ROCKSDB>>")
endif()
target_link_libraries(keelson_rocksdb INTERFACE
  "$<IF:${static_rocksdb},-l:librocksdb.a,rocksdb>"
  "$<${static_rocksdb}:lz4;snappy;z;bz2;zstd;gflags>")

# RocksDB and Abseil come without TSan's instrumentation: what they do among themselves is not ours to
# judge.
set(KEELSON_TSAN_OPTIONS ignore_noninstrumented_modules=1:halt_on_error=1)

# Headers cost the compiler more than our own code: several sources are compiled as one. (CMake's own
# way has absolute paths in what it makes, so that another clone finds nothing in the cache.)
set(KEELSON_BATCH 28 CACHE STRING "How many sources are compiled as one, at most")

# ./dev lists the sources that differ from HEAD here. Each leaves its batch and is compiled alone.
set(edited_list ${PROJECT_BINARY_DIR}/edited_sources.txt)
if(NOT EXISTS ${edited_list})
  file(TOUCH ${edited_list})
endif()
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${edited_list})
file(STRINGS ${edited_list} KEELSON_EDITED_SOURCES)

# keelson_batches(OUT NAME a.cc ...): files that include the sources of the target NAME.
function(keelson_batches out name)
  set(files)
  set(alone)
  set(count 0)
  list(LENGTH ARGN all)
  math(EXPR batches "(${all} + ${KEELSON_BATCH} - 1) / ${KEELSON_BATCH}")
  foreach(source ${ARGN})
    math(EXPR number "${count} * ${batches} / ${all}")
    math(EXPR count "${count} + 1")
    set(file ${CMAKE_CURRENT_BINARY_DIR}/${name}_${number}.cc)
    if(NOT file IN_LIST files)
      list(APPEND files ${file})
      set(text_${number} "")
    endif()
    get_filename_component(path ${source} ABSOLUTE)
    file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${path})
    if(path IN_LIST KEELSON_EDITED_SOURCES)
      list(APPEND alone ${PROJECT_SOURCE_DIR}/${path})
    else()
      string(APPEND text_${number} "#include \"${path}\"\n")
    endif()
  endforeach()
  foreach(file ${files})
    list(FIND files ${file} number)
    file(CONFIGURE OUTPUT ${file} CONTENT "${text_${number}}" @ONLY)
  endforeach()
  set(${out} ${files} ${alone} PARENT_SCOPE)
endfunction()

# For folders whose code waits for others more than it computes: it is as fast, and compiled a third
# sooner.
macro(keelson_compile_quickly)
  add_compile_options($<$<CONFIG:Release>:-O1>)
endmacro()

# For folders that no fuzz target reaches: counting their branches slows compiler and tests down.
macro(keelson_not_fuzzed)
  if(KEELSON_FUZZ)
    add_compile_options(-fno-sanitize=fuzzer-no-link ${ARGN})
  endif()
endmacro()

# For those of them whose tests compute little: under a sanitizer -O0 compiles in a quarter of the time.
macro(keelson_sanitize_quickly)
  keelson_not_fuzzed(-O0)
endmacro()

function(keelson_jemalloc target)
  if(KEELSON_SANITIZED)  # a sanitizer brings its own allocator
    return()
  endif()
  find_library(JEMALLOC jemalloc REQUIRED)
  target_link_libraries(${target} PRIVATE ${JEMALLOC})
endfunction()

# keelson_library(NAME SRCS a.cc ... [ALONE b.cc ...] DEPS other ...)
# Those of ALONE are compiled each for itself.
function(keelson_library name)
  cmake_parse_arguments(ARG "" "" "SRCS;ALONE;DEPS" ${ARGN})
  if(ARG_SRCS)
    keelson_batches(batches ${name} ${ARG_SRCS})
    add_library(${name} STATIC ${batches} ${ARG_ALONE})
    target_link_libraries(${name} PUBLIC keelson_options ${ARG_DEPS})
  else()
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE keelson_options ${ARG_DEPS})
  endif()
endfunction()

# keelson_require_built(TARGET COMPONENT): `cmake --install` says what to do if TARGET was not built.
function(keelson_require_built target component)
  install(CODE "
    if(NOT EXISTS \"$<TARGET_FILE:${target}>\")
      message(FATAL_ERROR \"${target} was not built: cmake --build ${CMAKE_BINARY_DIR} --target ${target}\")
    endif()" COMPONENT ${component})
endfunction()
