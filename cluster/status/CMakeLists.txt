keelson_sanitize_quickly()
keelson_compile_quickly()
keelson_library(keelson_status
  SRCS app_health.cc backups.cc hosts.cc metrics.cc problem.cc registry.cc routes.cc services.cc
       volumes.cc
  DEPS keelson_mirror_controllers keelson_registry)
