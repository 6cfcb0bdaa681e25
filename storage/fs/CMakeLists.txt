keelson_library(keelson_fs
  SRCS errno_status.cc faulty_fs.cc faulty_fs_faults.cc faulty_inode.cc faulty_namespace.cc fs.cc posix_fs.cc reserve_file.cc
       posix_direct_file.cc write_ring.cc
  DEPS keelson_base absl::flat_hash_map absl::status absl::statusor absl::strings
       PkgConfig::URING Threads::Threads)
