keelson_sanitize_quickly()
keelson_library(keelson_model
  SRCS allocation.cc app_records.cc application.cc backup_coverage.cc backup_policy.cc backup_records.cc backup_schedule.cc backup_target.cc
       cluster_view.cc container_spec.cc deploy_spec.cc
       endpoint.cc event.cc host_health.cc host_records.cc ids.cc inventory.cc kept_log.cc keys.cc merge.cc mirror.cc mount_spec.cc move.cc platform.cc port_claim.cc port_spec.cc reading.cc record_tables.cc resource_view.cc
       service_address.cc service_spec.cc spec_hash.cc task_health.cc task_status.cc volume.cc
       cron.cc event_records.cc ingress_records.cc job_records.cc route_health.cc route_spec.cc tunnel.cc endpoint_index.cc registry_records.cc
       slot_hostname.cc volume_options.cc
       deleted_volume.cc dns_records.cc entry_health.cc
       app_limits.cc confinement.cc ownership.cc task_output.cc
  DEPS keelson_base absl::status absl::statusor absl::strings absl::str_format absl::time)
