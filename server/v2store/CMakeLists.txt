keelson_library(keelson_v2store
  SRCS events.cc lookup.cc write.cc
  DEPS keelson_access keelson_base keelson_mvcc keelson_proto absl::status absl::statusor absl::strings
       absl::str_format)
