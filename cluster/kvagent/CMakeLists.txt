keelson_compile_quickly()
if(KEELSON_WITH_GRPC)
  keelson_batches(batches kvagent
    agent_flags.cc data_agent.cc connection_drain.cc host_agent.cc host_monitor.cc host_network_reader.cc log.cc main.cc http_ports.cc host_discovery.cc
    host_meters.cc host_mirrors.cc host_trash.cc identity_keeper.cc incoming_copy.cc leader_duties.cc move_agent.cc
    network_keeper.cc peer_agents.cc permissions.cc system_sensors.cc tunnel_keeper.cc twin_guard.cc)
  add_executable(kvagent ${batches})
  target_link_libraries(kvagent PRIVATE keelson_agent keelson_host_api keelson_net keelson_client keelson_version
    keelson_backup_agent keelson_command_line keelson_logger keelson_subprocess keelson_target_agent)
  target_link_libraries(kvagent PRIVATE keelson_discovery_agent keelson_drbd keelson_events keelson_ingress_agent keelson_job_leader keelson_mirror)
  keelson_jemalloc(kvagent)
endif()
