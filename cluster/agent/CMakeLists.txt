keelson_sanitize_quickly()
keelson_compile_quickly()
keelson_library(keelson_agent
  SRCS agent_figures.cc container_steps.cc containers.cc decide.cc disk.cc exclusives.cc fenced_writer.cc file_collector.cc files.cc follower.cc
       foreign_networks.cc foreign_ports.cc governor.cc hooks.cc host.cc host_engine.cc host_links.cc images.cc kept_plan.cc loss_pace.cc net_link.cc net_state.cc
       own_networks.cc presence.cc probe.cc publisher.cc stored_file.cc use_meter.cc
  DEPS keelson_engine keelson_metrics_text keelson_model keelson_schedule keelson_client_core keelson_listeners keelson_net_core absl::status absl::statusor
       absl::strings absl::time)
