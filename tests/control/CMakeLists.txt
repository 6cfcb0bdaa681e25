keelson_test(control_test TIMEOUT 1200
  SRCS app_permissions_test.cc sharing_test.cc control_fixture.cc deploy_test.cc discovery_advice_test.cc health_test.cc hosts_test.cc image_choice_test.cc image_pinning_test.cc
       lifecycle_test.cc failed_release_test.cc waits_test.cc cluster_watch_test.cc deploy_view_test.cc pending_fixes_test.cc
       project_data_test.cc volume_checks_test.cc volume_choice_test.cc port_assignment_test.cc services_test.cc leader_duties_test.cc endpoint_index_test.cc
       outage_test.cc placement_test.cc range_cache_test.cc swarm_test.cc webhook_body_test.cc compose_rules_test.cc one_offs_test.cc older_agents_test.cc
       restricted_user_test.cc
  DEPS keelson_control keelson_events keelson_job_leader keelson_sim_hosts)
