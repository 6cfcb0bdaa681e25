keelson_sanitize_quickly()
keelson_compile_quickly()
keelson_library(keelson_mirror_controllers
  SRCS controller.cc conversions.cc placement.cc status.cc survival.cc transitions.cc
  DEPS keelson_model keelson_schedule)
