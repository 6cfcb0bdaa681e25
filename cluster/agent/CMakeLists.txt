keelson_sanitize_quickly()
keelson_compile_quickly()
# kvctl reads stored directories as well.
keelson_library(keelson_stored_files SRCS files/manifest.cc files/stored_file.cc DEPS keelson_model keelson_client_core)
keelson_library(keelson_agent
  SRCS monitors/agent_metrics.cc tasks/container_names.cc tasks/containers.cc tasks/decide.cc
       tasks/desired_allocations.cc tasks/engine_sync.cc monitors/disk_monitor.cc monitors/engine_monitor.cc
       monitors/engine_outage.cc monitors/stray_processes.cc monitors/peer_probes.cc tasks/exclusive_locks.cc network/external_networks.cc
       leader/duty.cc leader/failover_limiter.cc leader/fenced_writer.cc leader/file_collector.cc files/files.cc
       monitors/foreign_ports.cc volumes/former_writer.cc store/heartbeat.cc tasks/hooks.cc host.cc
       network/host_links.cc network/host_network.cc store/host_report.cc network/host_subnet.cc
       files/image_records.cc files/images.cc files/needed_images.cc store/index_watch.cc local_disk.cc network/local_networks.cc
       tasks/local_state.cc files/log_archive.cc files/log_keeper.cc volumes/move_run.cc volumes/moves.cc
       tasks/names.cc network/net_call.cc network/net_link.cc network/net_state.cc network/network_planner.cc
       tasks/owner_containers.cc tasks/pre_start.cc tasks/probe.cc tasks/probed_ports.cc store/publisher.cc
       volumes/restore_guard.cc saved_file.cc leader/scheduler_leader.cc network/service_states.cc
       tasks/start_gates.cc tasks/start_steps.cc tasks/stop_steps.cc store/subnet_claim.cc tasks/task_table.cc
       network/name_order.cc network/tunnel_state.cc monitors/usage_meter.cc store/view_cache.cc volumes/volume_disk.cc
       volumes/volume_ledger.cc volumes/volumes.cc volumes/local_trees.cc volumes/trash.cc
       volumes/trash_bins.cc volumes/trash_files.cc volumes/undeletions.cc
  DEPS keelson_status keelson_stored_files keelson_rsync keelson_engine keelson_model keelson_schedule keelson_client_core keelson_listeners keelson_metrics_text keelson_net_core absl::status absl::statusor
       absl::strings absl::time)
