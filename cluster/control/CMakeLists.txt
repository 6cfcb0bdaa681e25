keelson_not_fuzzed()
keelson_sanitize_quickly()
keelson_compile_quickly()
keelson_library(keelson_control
  SRCS
    app_permissions.cc
    application_store.cc
    cluster_poller.cc
    cluster_reader.cc
    deploy.cc
    drain.cc
    events.cc
    explain.cc
    failure_output.cc
    forecast.cc
    hosts.cc
    image_choice.cc
    image_delivery.cc
    image_pinning.cc
    image_survey.cc
    images.cc
    jobs.cc
    known_services.cc
    lifecycle.cc
    listing.cc
    logs.cc
    pending_fixes.cc
    plan.cc
    port_assignment.cc
    rebalance.cc
    recreation.cc
    releases.cc
    removal.cc
    removed_containers.cc
    rollout_wait.cc
    service_selection.cc
    shipped_files.cc
    take_over.cc
    task_reporter.cc
    tasks.cc
    volumes.cc
  DEPS keelson_client_core keelson_compose keelson_engine keelson_model keelson_schedule)

if(KEELSON_WITH_GRPC)
  keelson_library(keelson_control_adapters
    SRCS adapters/grpc_agents.cc adapters/local_workstation.cc adapters/store_authority.cc
    DEPS keelson_control keelson_host_api)
endif()
