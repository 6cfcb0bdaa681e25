# Decisions and texts, without a socket or a thread.
keelson_library(keelson_net_core
  SRCS links/bridge_ports.cc process/control_core.cc data_plane.cc dns/dns_desk.cc dns/dns_message.cc
       dns/dns_names.cc dns/dns_registry.cc firewall/engine_firewall.cc firewall/firewall.cc
       firewall/firewall_keeper.cc firewall/flows.cc ipv4.cc network_state.cc network_state_agent.cc
       links/overlay.cc links/probe_target.cc ports/proxy_header.cc dns/resolv_conf.cc
       firewall/service_addresses.cc firewall/service_rules.cc socket_address.cc ports/targets.cc
       links/tunnel.cc process/watchdog.cc ports/client_address.cc
  DEPS keelson_base absl::status absl::statusor absl::strings absl::str_format absl::time)

keelson_library(keelson_listeners SRCS ports/listeners.cc DEPS absl::strings)
keelson_library(keelson_silence_watch SRCS ports/silence_watch.cc DEPS keelson_base absl::time)

keelson_library(keelson_net
  SRCS commands.cc firewall/conntrack.cc links/container_end.cc links/container_namespaces.cc
       dns/dns_forwarder.cc dns/dns_probe.cc dns/dns_redirect.cc dns/dns_server.cc events.cc ports/front_door.cc
       process/guard_watch.cc process/hand_over.cc firewall/kernel_watch.cc process/line_server.cc
       links/namespace_watch.cc links/netlink.cc network.cc process/network_control.cc links/ping.cc
       ports/port_holder.cc ports/port_sharing.cc process/program_id.cc ports/relay.cc ports/relay_pool.cc
       firewall/repair_timer.cc process/socket_stock.cc process/state_file.cc process/state_response.cc
       process/state_saver.cc ports/udp_port.cc firewall/client_source_rule.cc firewall/flush_guard.cc
       firewall/nft_netlink.cc
  DEPS keelson_net_core keelson_listeners keelson_silence_watch keelson_subprocess keelson_worker_pool keelson_asio)
