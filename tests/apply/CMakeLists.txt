# No gtest in it: the fuzz target uses it too.
keelson_library(keelson_apply_harness SRCS state_machine.cc DEPS keelson_apply keelson_fs)

keelson_test(apply_test
  SRCS applier_test.cc compare_test.cc follow_test.cc history_test.cc lease_permission_test.cc
       likely_key_test.cc plain_puts_test.cc range_answer_test.cc request_table_test.cc txn_test.cc validate_test.cc
  DEPS keelson_apply_harness)

keelson_fuzz(fuzz_kv_requests
  SRCS fuzz_kv_requests.cc fuzz_oracle.cc fuzz_requests.cc
  DEPS keelson_apply_harness keelson_v3 keelson_lease)

keelson_fuzz(fuzz_access
  SRCS fuzz_access.cc fuzz_changes.cc fuzz_requests.cc
  DEPS keelson_apply_harness keelson_rights)
