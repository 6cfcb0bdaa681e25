keelson_library(keelson_fake_engine SRCS fake_disk.cc fake_engine.cc fake_images.cc DEPS keelson_engine)
keelson_test(containers_test
  SRCS container_body_test.cc containers_test.cc engine_contract_test.cc
       agent_metrics_test.cc
       agent_restart_test.cc
       background_test.cc
       restore_guard_test.cc
       conditions_test.cc
       content_store_test.cc
       disk_test.cc
       docker_test.cc
       engine_monitor_test.cc
       exclusive_locks_test.cc
       fenced_writer_test.cc
       file_collector_test.cc
       files_test.cc
       foreign_ports_test.cc
       frames_test.cc
       desired_allocations_test.cc
       image_api_test.cc
       images_test.cc
       container_names_test.cc
       kept_logs_test.cc
       log_decoder_test.cc
       logins_test.cc
       failover_limiter_test.cc
       name_order_test.cc net_call_test.cc net_state_test.cc
       local_networks_test.cc
       heartbeat_test.cc
       host_network_test.cc
       host_report_test.cc
       publisher_test.cc
       prune_test.cc
       released_agent_test.cc
       resolver_test.cc
       restarts_test.cc start_steps_test.cc
       shared_network_test.cc
       stray_processes_test.cc
       usage_meter_test.cc
       volumes_test.cc
       finding_data_test.cc
  DEPS keelson_agent keelson_content keelson_client_core keelson_fake_engine keelson_harness)
if(KEELSON_WITH_GRPC)
  keelson_test(layer_archive_test SRCS layer_archive_test.cc image_calls_test.cc
    DEPS keelson_host_api)
endif()
