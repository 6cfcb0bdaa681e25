keelson_test(edge_test SRCS access_log_test.cc cron_test.cc keys_test.cc problems_cost_test.cc route_probe_test.cc routes_test.cc
  proxy_test.cc schedule_year_test.cc tunnel_test.cc acme_test.cc entries_test.cc renewals_test.cc
  DEPS keelson_agent keelson_compose keelson_dns_driver keelson_harness keelson_ingress keelson_jobs)
if(KEELSON_WITH_GRPC)
  keelson_test(setup_test SRCS emergency_test.cc setup_test.cc DEPS keelson_setup)
endif()
