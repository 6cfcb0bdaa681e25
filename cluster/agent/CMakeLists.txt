keelson_sanitize_quickly()
keelson_compile_quickly()
# kvctl reads stored directories as well.
keelson_library(keelson_stored_files SRCS manifest.cc stored_file.cc DEPS keelson_model keelson_client_core)
keelson_library(keelson_agent
  SRCS agent_metrics.cc container_names.cc containers.cc decide.cc desired_allocations.cc disk_monitor.cc engine_monitor.cc
       engine_outage.cc peer_probes.cc
       exclusive_locks.cc external_networks.cc failover_limiter.cc fenced_writer.cc
       file_collector.cc files.cc foreign_ports.cc former_writer.cc heartbeat.cc hooks.cc host.cc host_links.cc host_network.cc
       host_report.cc host_subnet.cc image_records.cc images.cc index_watch.cc local_disk.cc local_networks.cc
       local_state.cc log_archive.cc log_keeper.cc move_run.cc moves.cc names.cc net_link.cc net_state.cc network_planner.cc owner_containers.cc pre_start.cc probe.cc probed_ports.cc publisher.cc
       restore_guard.cc saved_file.cc scheduler_leader.cc service_states.cc start_gates.cc start_steps.cc stop_steps.cc subnet_claim.cc
       task_table.cc tunnel_state.cc usage_meter.cc view_cache.cc volume_disk.cc volume_ledger.cc volumes.cc
       local_trees.cc trash.cc trash_bins.cc trash_files.cc undeletions.cc
  DEPS keelson_stored_files keelson_rsync keelson_engine keelson_model keelson_schedule keelson_client_core keelson_listeners keelson_metrics_text keelson_net_core absl::status absl::statusor
       absl::strings absl::time)
