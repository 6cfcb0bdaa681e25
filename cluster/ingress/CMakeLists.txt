keelson_compile_quickly()
keelson_library(keelson_ingress SRCS access_log.cc canaries.cc entries.cc host_plan.cc labels.cc name_probe.cc redirects.cc renewals.cc routes.cc
  DEPS keelson_haproxy keelson_model keelson_net_core keelson_web)
if(KEELSON_WITH_GRPC)
  keelson_library(keelson_ingress_agent SRCS access_collector.cc arp.cc dns_leader.cc entry_holder.cc held_addresses.cc host_proxy.cc leader.cc
    order.cc port_probe.cc zones.cc
    DEPS keelson_agent keelson_dns_driver keelson_ingress keelson_net keelson_targets keelson_web)
endif()
