keelson_library(keelson_znodes
  SRCS acl.cc entry.cc guard.cc operation.cc path.cc records.cc tree.cc
  DEPS keelson_base keelson_mvcc keelson_proto absl::status absl::statusor absl::strings absl::str_format)
