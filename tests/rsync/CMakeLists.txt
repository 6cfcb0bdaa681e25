keelson_test(rsync_test SRCS copy_test.cc DEPS keelson_rsync)
