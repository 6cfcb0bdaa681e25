keelson_library(keelson_drbd_model SRCS drbd_model.cc drbd_model_calls.cc DEPS absl::status absl::statusor)
keelson_library(keelson_sim_mirrors SRCS mirrored_cluster.cc sim_mirrors.cc
  DEPS keelson_control keelson_drbd_model keelson_mirror keelson_sim_hosts)

keelson_test(mirror_test TIMEOUT 300 SRCS advice_test.cc broken_primary_test.cc mirror_test.cc killed_agents.cc obstacles_test.cc steps_test.cc
  DEPS keelson_events keelson_sim_mirrors)
