keelson_library(keelson_base
  SRCS atomic_file.cc bounded_read.cc certificate_chain.cc certificate_names.cc check.cc
       crc32c.cc escape.cc files.cc glob.cc hmac.cc json.cc json_value.cc md5.cc nearest.cc
       sealed_text.cc sha1.cc sha256.cc output_queue.cc system_cas.cc text_file.cc utf8.cc
  DEPS OpenSSL::Crypto absl::status absl::statusor absl::strings absl::str_format)

if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

# Parts of programs. libkeelson contains keelson_base alone.
if(APPLE)
  keelson_library(keelson_os SRCS os_macos.cc)
else()
  keelson_library(keelson_os SRCS os_linux.cc)
endif()
keelson_library(keelson_bolt_reader SRCS bolt_reader.cc DEPS keelson_base absl::function_ref)
keelson_library(keelson_command_line SRCS flag_reader.cc DEPS keelson_base)
keelson_library(keelson_logger SRCS logger.cc DEPS keelson_base)
keelson_library(keelson_metrics_text SRCS metrics_text.cc DEPS keelson_base)
keelson_library(keelson_point_in_time SRCS point_in_time.cc DEPS keelson_base absl::time)
keelson_library(keelson_record_file SRCS record_file.cc DEPS keelson_base)
keelson_library(keelson_subprocess SRCS spawn.cc subprocess.cc DEPS keelson_base keelson_os absl::time)
keelson_library(keelson_worker_pool SRCS worker_pool.cc DEPS keelson_base keelson_os Threads::Threads)

# The one place that uses libyaml.
keelson_library(keelson_yaml SRCS yaml.cc yaml_scalar.cc DEPS keelson_base PkgConfig::LIBYAML)

# Version and commit are looked up at every build, not when CMake ran. What links this is linked anew with
# each commit: only programs.
add_custom_target(keelson_commit
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${PROJECT_SOURCE_DIR} -DOUT=${PROJECT_BINARY_DIR}/gen/commit.h
          -P ${PROJECT_SOURCE_DIR}/cmake/Commit.cmake
  BYPRODUCTS ${PROJECT_BINARY_DIR}/gen/commit.h)
keelson_library(keelson_version SRCS version.cc)
add_dependencies(keelson_version keelson_commit)
