keelson_test(api_test
  SRCS gateway_test.cc hash_reader_test.cc http_port_test.cc json_test.cc
       lease_keys_reader_test.cc long_answer_test.cc range_reader_test.cc rights_test.cc
       well_known_services_test.cc
       txn_reader_test.cc
  DEPS keelson_store_harness keelson_v3 keelson_apply_harness keelson_watch_testing keelson_mvcc keelson_fs)

keelson_test(services_test
  SRCS authority_service_test.cc secret_keys_test.cc secrets_service_test.cc services_test.cc
  DEPS keelson_node_cluster keelson_client_core)

keelson_fuzz(fuzz_gateway SRCS fuzz_gateway.cc DEPS keelson_gateway rpc_test_support)
