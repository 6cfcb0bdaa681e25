keelson_test(base_test
  SRCS atomic_file_test.cc bytes_test.cc crc32c_test.cc escape_test.cc
       flag_reader_test.cc json_value_test.cc logger_test.cc
       metrics_text_test.cc nearest_test.cc record_file_test.cc sealed_text_test.cc sha1_test.cc sha256_test.cc
       subprocess_test.cc point_in_time_test.cc text_file_test.cc yaml_test.cc
  DEPS keelson_command_line keelson_harness keelson_logger keelson_metrics_text keelson_subprocess
       keelson_point_in_time keelson_record_file keelson_yaml)
keelson_test(worker_pool_test SRCS worker_pool_test.cc DEPS keelson_worker_pool LABELS fast thread)
