keelson_test(discovery_test SRCS catalog_test.cc compose_keys_test.cc registrator_test.cc template_test.cc
  DEPS keelson_compose keelson_discovery)
if(KEELSON_WITH_GRPC)
  keelson_test(generators_test SRCS convert_test.cc tune_test.cc DEPS kvctl_generators)
endif()
