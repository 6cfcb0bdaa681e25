keelson_library(keelson_raft_harness
  SRCS harness/cluster.cc harness/member.cc harness/oracle.cc
       harness/random_faults.cc harness/random_run.cc
  DEPS keelson_raft GTest::gtest)

keelson_test(raft_core_test
  SRCS commit_test.cc election_test.cc flow_test.cc identity_test.cc membership_test.cc read_test.cc
       snapshot_test.cc
  DEPS keelson_raft_harness)
keelson_test(raft_parts_test
  SRCS config_test.cc invariants_test.cc parts_test.cc start_test.cc DEPS keelson_raft_harness)
keelson_test(raft_transcript_test
  SRCS transcript.cc transcript_test.cc DEPS keelson_raft_harness)
keelson_fuzz(fuzz_raft_config SRCS fuzz_config_codec.cc DEPS keelson_raft)
keelson_test(raft_randomized_test SRCS randomized_test.cc DEPS keelson_raft_harness)
target_compile_definitions(raft_fast_tests PRIVATE
  $<$<BOOL:${KEELSON_SANITIZED}>:KEELSON_SANITIZED>)

# A core with one deliberate bug each: the file that has the switch is compiled again with it and
# takes the place of the library's. Under a sanitizer the seeds would take minutes.
if(KEELSON_SANITIZED)
  return()
endif()
add_library(raft_mutant_main OBJECT mutant_main.cc)
target_link_libraries(raft_mutant_main PRIVATE keelson_raft_harness)
function(keelson_raft_mutant name source)
  string(TOLOWER ${name} lower)
  set(target raft_mutant_${lower})
  add_executable(${target} $<TARGET_OBJECTS:raft_mutant_main> ${CMAKE_SOURCE_DIR}/raft/${source})
  target_compile_definitions(${target} PRIVATE KEELSON_MUTANT_${name})
  target_link_libraries(${target} PRIVATE keelson_raft_harness)
  add_test(NAME ${target} COMMAND ${target})
  set_tests_properties(${target} PROPERTIES TIMEOUT 240 LABELS mutant)
  set_property(GLOBAL APPEND PROPERTY KEELSON_TESTS_mutant ${target})
endfunction()
keelson_raft_mutant(ACK_BEFORE_QUORUM quorum.cc)
keelson_raft_mutant(COMMIT_OLD_TERM leader.cc)
keelson_raft_mutant(STALE_READ_NONCE read_rounds.cc)
keelson_raft_mutant(VOTE_FORGOTTEN output.cc)
keelson_raft_mutant(TRUNCATE_TOO_FAR follower.cc)
