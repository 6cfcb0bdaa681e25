keelson_library(keelson_restic
  SRCS access.cc attributes.cc child.cc command.cc errors.cc maintenance.cc repository.cc
    restored_files.cc
  DEPS keelson_subprocess absl::status absl::statusor absl::strings absl::time)
