if(KEELSON_WITH_GRPC AND KEELSON_TESTS)
  keelson_batches(batches hosts_bench 
    candidate.cc connection.cc fleet.cc main.cc real_agents.cc people.cc played_agent.cc
    silent_hosts.cc)
  add_executable(hosts_bench ${batches})
  target_link_libraries(hosts_bench PRIVATE keelson_discovery keelson_fake_engine keelson_client absl::synchronization)
  keelson_jemalloc(hosts_bench)
endif()
