keelson_library(rpc_test_support SRCS harness.cc h2_client.cc DEPS keelson_rpc_wire)

keelson_test(rpc_units_test
  SRCS abuse_policy_test.cc deadline_queue_test.cc grpc_text_test.cc http1_parser_test.cc
       http2_rules_test.cc
       message_deframer_test.cc output_queue_test.cc request_head_test.cc
  DEPS keelson_rpc_wire)

keelson_test(rpc_session_test
  SRCS call_check_test.cc connection_test.cc grpc_call_test.cc grpc_stream_test.cc http1_session_test.cc
       http2_abuse_test.cc http2_flow_test.cc
  DEPS rpc_test_support)

keelson_test(rpc_front_end_test
  SRCS client_threads_test.cc front_end_test.cc listening_socket_test.cc tls_port_test.cc
  DEPS rpc_test_support keelson_rpc keelson_harness keelson_tls_testing
  LABELS fast thread)

if(KEELSON_WITH_GRPC)
  keelson_test(rpc_grpc_client_test
    SRCS grpc_client_test.cc
    DEPS rpc_test_support keelson_rpc keelson_proto_grpc)
endif()

# The same suites with client threads. The scenarios that are left out read counters or reports at
# once, which arrive a turn later from a thread.
foreach(name rpc_front_end_test rpc_grpc_client_test)
  if(TEST ${name})
    get_test_property(${name} LABELS labels)
    add_test(NAME ${name}_threads COMMAND ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/${name}
      --gtest_filter=-*OneLessLetsTheNextIn:*PingsTooOften*:*IsToldSo:*WhoIsRefusedIsTold)
    set_tests_properties(${name}_threads PROPERTIES LABELS "${labels}" TIMEOUT 120
      ENVIRONMENT "WITH_CLIENT_THREADS=1;TSAN_OPTIONS=${KEELSON_TSAN_OPTIONS}")
  endif()
endforeach()

keelson_fuzz(fuzz_http1 SRCS fuzz_http1.cc DEPS keelson_rpc_wire)
keelson_fuzz(fuzz_http2 SRCS fuzz_http2.cc DEPS rpc_test_support)
