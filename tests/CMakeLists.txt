include(Tests)
keelson_library(keelson_test_main SRCS main.cc DEPS GTest::gtest GTest::gmock)

# The compiler takes most of a test's time: those that don't compute much are compiled as quickly as can be.
set(busy cluster hosts mvcc node raft schedule sim snapshot wal watch)
if(KEELSON_FUZZ)
  list(REMOVE_ITEM busy cluster schedule)  # under a sanitizer -O1 costs more time than it saves
endif()
# The usual linker takes four times as long as lld, gold over twice.
find_program(KEELSON_LLD ld.lld)
find_program(KEELSON_GOLD ld.gold)
if(KEELSON_LLD)
  # A build's name as long as the usual linker makes it: a test changes it.
  add_link_options(-fuse-ld=lld -Wl,--build-id=sha1)
elseif(KEELSON_GOLD)
  add_link_options(-fuse-ld=gold)
endif()

# Nothing catches exceptions, and the code that cleans up after them costs the compiler a sixth. But
# the headers of newer RocksDB throw them.
find_file(KEELSON_THROWING_HEADER rocksdb/multi_scan.h)
if(NOT KEELSON_THROWING_HEADER)
  set(no_exceptions -fno-exceptions)
endif()

# Each folder of tests declares its own binaries.
file(GLOB folders RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS */CMakeLists.txt)
foreach(file ${folders})
  get_filename_component(folder ${file} DIRECTORY)
  set(options -O0)
  if(folder IN_LIST busy)
    set(options -O1)
  endif()
  if(KEELSON_FUZZ)
    list(APPEND options -fno-sanitize=fuzzer-no-link)  # what they test has it
  endif()
  # A failed test names its line by itself: it needs no line numbers for debuggers.
  set_property(DIRECTORY PROPERTY COMPILE_OPTIONS
    "$<$<NOT:$<CONFIG:Debug>>:${options}>" $<$<CONFIG:Release>:-g0> ${no_exceptions})
  add_subdirectory(${folder})
endforeach()
