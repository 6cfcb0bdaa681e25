# Decisions and texts, without a socket or a thread.
keelson_library(keelson_net_core
  SRCS bridge_ports.cc control_core.cc data_plane.cc dns_desk.cc dns_message.cc dns_names.cc dns_registry.cc engine_firewall.cc firewall.cc firewall_keeper.cc flows.cc
       ipv4.cc network_state.cc network_state_agent.cc overlay.cc probe_target.cc proxy_header.cc resolv_conf.cc
       service_addresses.cc service_rules.cc socket_address.cc targets.cc tunnel.cc watchdog.cc
  DEPS keelson_base absl::status absl::statusor absl::strings absl::str_format absl::time)

keelson_library(keelson_listeners SRCS listeners.cc DEPS absl::strings)

keelson_library(keelson_net
  SRCS commands.cc conntrack.cc container_end.cc container_namespaces.cc dns_forwarder.cc dns_redirect.cc dns_server.cc events.cc front_door.cc
       guard_watch.cc hand_over.cc kernel_watch.cc line_server.cc namespace_watch.cc netlink.cc
       network.cc network_control.cc ping.cc port_holder.cc port_sharing.cc program_id.cc relay.cc relay_pool.cc repair_timer.cc socket_stock.cc
       state_file.cc state_response.cc state_saver.cc udp_port.cc
  DEPS keelson_net_core keelson_listeners keelson_subprocess keelson_worker_pool keelson_asio)
