keelson_compile_quickly()
keelson_library(keelson_bolt
  SRCS bolt_writer.cc
  DEPS keelson_base keelson_bolt_reader keelson_fs absl::function_ref absl::status absl::statusor absl::strings)
