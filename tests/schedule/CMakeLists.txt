keelson_test(schedule_test
  SRCS actions_test.cc addresses_test.cc adoption_test.cc broken_hosts_test.cc host_ports_test.cc packing_test.cc placement_test.cc
       planner_test.cc preemption_test.cc rebalance_test.cc released_records_test.cc rollback_test.cc rollout_test.cc
       schedule_test.cc sidecars_test.cc spec_change_test.cc unreadable_test.cc host_paths_test.cc ports_test.cc volumes_test.cc
       affinity_test.cc moves_test.cc neighbours_test.cc platforms_test.cc update_policy_test.cc
       changed_placement_test.cc companions_test.cc confinement_test.cc in_place_test.cc limits_test.cc ownership_test.cc problems_test.cc
       removed_volumes_test.cc
  DEPS keelson_events keelson_schedule)
