keelson_test(fs_test SRCS direct_file_test.cc fs_contract_test.cc faulty_fs_test.cc
  DEPS keelson_fs keelson_harness LABELS fast thread)
