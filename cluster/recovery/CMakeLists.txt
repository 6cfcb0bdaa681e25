keelson_compile_quickly()
if(KEELSON_WITH_GRPC)
  keelson_library(keelson_cluster_backup
    SRCS backup_plan.cc cluster_backup.cc release_export.cc
    DEPS keelson_host_api keelson_stored_files keelson_targets)
  keelson_library(keelson_target_agent SRCS target_agent.cc DEPS keelson_agent keelson_cluster_backup)
  keelson_library(keelson_recovery
    SRCS app_plan.cc app_recovery.cc full_backup.cc recover.cc release_import.cc saved_store.cc sources.cc
         target_admin.cc
    DEPS keelson_backup_catalog keelson_cluster_backup keelson_control keelson_proto)
endif()
