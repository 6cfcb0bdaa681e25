keelson_compile_quickly()
keelson_library(keelson_jobs SRCS schedules.cc DEPS keelson_client_core keelson_model)
keelson_library(keelson_job_leader SRCS leader.cc DEPS keelson_agent keelson_jobs)
