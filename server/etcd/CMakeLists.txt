keelson_compile_quickly()
keelson_library(keelson_etcd_backup
  SRCS etcd_backup.cc etcd_dump.cc etcd_file_stream.cc etcd_loader.cc etcd_pages.cc oldest_versions.cc
  DEPS keelson_access keelson_apply keelson_bolt keelson_mvcc keelson_proto absl::status
       absl::statusor absl::strings)
