keelson_sanitize_quickly()
keelson_compile_quickly()
keelson_library(keelson_status
  SRCS backups.cc goals.cc hosts.cc member_figures.cc members.cc metrics.cc
       problem.cc registry.cc restore.cc routes.cc services.cc store.cc volumes.cc
  DEPS keelson_mirror_controllers keelson_registry absl::str_format absl::time)
