keelson_test(compose_test
  SRCS build_spec_test.cc errors_test.cc forms_test.cc golden_test.cc keys_test.cc load_test.cc pack_test.cc
       key_reference_test.cc secret_owner_test.cc hard_links_test.cc schema_test.cc extensions_test.cc
  DEPS keelson_compose keelson_harness)

keelson_fuzz(fuzz_compose SRCS fuzz_compose.cc DEPS keelson_compose GTest::gtest)

if(KEELSON_WITH_GRPC)
  keelson_test(build_command_test SRCS build_command_test.cc DEPS keelson_control_adapters)
  keelson_test(config_command_test SRCS config_command_test.cc DEPS kvctl_lib)
endif()
