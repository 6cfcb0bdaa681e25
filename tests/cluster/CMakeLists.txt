keelson_library(keelson_fake_engine SRCS fake_engine.cc DEPS keelson_engine)
keelson_test(schedule_test
  SRCS host_ports_test.cc make_way_test.cc packing_test.cc placement_test.cc planner_test.cc rebalance_test.cc
       roll_adopted_test.cc roll_test.cc schedule_test.cc
  DEPS keelson_schedule)
keelson_test(containers_test
  SRCS cluster_view_test.cc container_body_test.cc containers_test.cc engine_contract_test.cc
       agent_figures_test.cc
       fenced_writer_test.cc
       file_collector_test.cc
       files_test.cc
       foreign_ports_test.cc
       frames_test.cc
       kept_plan_test.cc
       images_test.cc
       logins_test.cc
       loss_pace_test.cc
       net_state_test.cc
       own_networks_test.cc
       presence_test.cc
       publisher_test.cc
       use_meter_test.cc
  DEPS keelson_agent keelson_client_core keelson_fake_engine keelson_harness)
