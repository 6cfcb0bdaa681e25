keelson_library(keelson_sim_data SRCS data_cluster.cc sim_backups.cc sim_transfers.cc written_data.cc
  DEPS keelson_backup_agent keelson_sim_mirrors)
target_compile_options(keelson_sim_data PRIVATE $<$<CONFIG:Release>:-O1>)

keelson_test(trash_test TIMEOUT 300 SRCS trash_test.cc ../mirror/killed_agents.cc DEPS keelson_sim_data)
keelson_test(trash_cases_test TIMEOUT 300
  SRCS conversion_test.cc idle_mirror_test.cc moved_one_off_test.cc outdated_copies_test.cc
       trash_cases_test.cc
  DEPS keelson_sim_data)
