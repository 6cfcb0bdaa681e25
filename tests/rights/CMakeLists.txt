# No gtest in it: a fuzz target uses it, too.
keelson_library(keelson_rights SRCS key_ranges.cc question.cc rights.cc DEPS keelson_base keelson_proto)

keelson_test(rights_test SRCS rights_test.cc DEPS keelson_rights)

if(KEELSON_WITH_GRPC)
  keelson_test(rpc_rights_test SRCS any_call.cc rpc_rights_test.cc rpc_table.cc
         ${CMAKE_SOURCE_DIR}/tests/differential/http_client.cc
    DEPS keelson_gateway keelson_harness keelson_proto_grpc keelson_rights LABELS process TIMEOUT 120)
  set_tests_properties(rpc_rights_test PROPERTIES
    ENVIRONMENT "KEELSON_TEST_SERVER=$<TARGET_FILE:kvd>")
  add_dependencies(rpc_rights_test kvd)
endif()
