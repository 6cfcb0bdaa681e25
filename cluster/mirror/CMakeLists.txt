keelson_sanitize_quickly()
keelson_compile_quickly()
keelson_library(keelson_mirror
  SRCS aliases.cc arbiter.cc contents.cc conversion.cc device_calls.cc leader.cc mirror_agent.cc mirrored_volumes.cc
       outdated_copies.cc outsiders.cc replica.cc saved_mirrors.cc steps.cc
  DEPS keelson_agent keelson_mirror_controllers)
