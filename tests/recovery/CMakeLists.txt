keelson_test(restic_test LABELS process TIMEOUT 300 SRCS restic_test.cc DEPS keelson_restic keelson_harness)
if(KEELSON_WITH_GRPC)
  keelson_test(recovery_test SRCS plans_test.cc targets_test.cc DEPS keelson_recovery keelson_harness)
endif()
