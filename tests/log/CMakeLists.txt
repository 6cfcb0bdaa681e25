keelson_test(log_test SRCS log_output_test.cc DEPS keelson_log keelson_harness
             LABELS fast thread)
