keelson_test(model_test SRCS cluster_keys_test.cc cluster_view_test.cc codec_test.cc host_health_test.cc ids_test.cc inventory_test.cc spec_hash_test.cc
  DEPS keelson_model)
