keelson_compile_quickly()
keelson_library(keelson_events SRCS alerter.cc alerts.cc failover_watch.cc recorder.cc webhooks.cc
  outage_reporter.cc store_probe.cc webhook_body.cc webhook_urls.cc
  DEPS keelson_agent keelson_mirror_controllers)
