keelson_not_fuzzed()
keelson_compile_quickly()
keelson_library(keelson_snapshot
  SRCS archive.cc checkpoint.cc file_checksum.cc install.cc manifest.cc receiver.cc
  DEPS keelson_base keelson_fs keelson_mvcc absl::status absl::statusor absl::strings
       absl::str_format)
