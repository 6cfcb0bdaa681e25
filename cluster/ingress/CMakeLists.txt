keelson_compile_quickly()
keelson_library(keelson_ingress SRCS access_log.cc canaries.cc host_plan.cc labels.cc redirects.cc renewals.cc routes.cc DEPS keelson_haproxy keelson_model keelson_net_core)
if(KEELSON_WITH_GRPC)
  keelson_library(keelson_ingress_agent SRCS access_collector.cc host_proxy.cc leader.cc order.cc port_probe.cc
    DEPS keelson_agent keelson_ingress keelson_targets keelson_web)
endif()
