keelson_compile_quickly()
keelson_library(keelson_content
  SRCS apply.cc blobs.cc directory.cc fetched.cc live_copy.cc manifest.cc merge.cc store.cc sweep.cc
  DEPS keelson_base keelson_os keelson_model absl::status absl::statusor absl::strings absl::str_format absl::time)
