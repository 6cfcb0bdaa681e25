keelson_test(volume_backups_test
  SRCS catalog_test.cc hold_test.cc policy_test.cc restore_plan_test.cc run_test.cc schedule_test.cc
    holes_test.cc loaded_volume_test.cc place_file_test.cc spool_test.cc
  DEPS keelson_backup_leader keelson_backup_spool keelson_compose keelson_client_core
    keelson_fake_engine keelson_harness keelson_restic keelson_status)
