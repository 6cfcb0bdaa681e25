keelson_test(wal_test
  SRCS log_owner_test.cc recovery_table_test.cc wal_faults_test.cc wal_parts_test.cc wal_resume_test.cc wal_test.cc
  DEPS keelson_wal
  LABELS fast thread)

keelson_test(wal_crash_test
  SRCS rebuild_test.cc wal_bitflip_test.cc wal_power_loss_test.cc
  DEPS keelson_wal
  TIMEOUT 300)

keelson_fuzz(fuzz_wal_records SRCS fuzz_wal_records.cc DEPS keelson_wal)
