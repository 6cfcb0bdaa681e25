keelson_library(keelson_gateway
  SRCS gateway.cc gateway_call.cc gateway_errors.cc json_messages.cc
  DEPS keelson_methods)

keelson_library(keelson_v3
  SRCS auth_service.cc authority_admin.cc authority_service.cc authority_state.cc backup_service.cc claim.cc cluster_service.cc election_service.cc fresh_reads.cc fresh_watch.cc fresh_wish.cc hash_reader.cc
       health_service.cc history_service.cc kv_service.cc leader_observer.cc leader_wait.cc
       lease_keys_reader.cc lease_service.cc local_client.cc lock_service.cc long_answer.cc
       maintenance_service.cc paced_stream.cc pair_encoding.cc pair_sorter.cc range_limit.cc range_messages.cc range_reader.cc
       reflection_service.cc registry_endpoints.cc secret_keys.cc secrets_service.cc services.cc single_gets.cc snapshot_messages.cc stored_json.cc
       target_secrets.cc traffic_service.cc txn_reader.cc upgrade_service.cc follow_service.cc watch_service.cc
  DEPS keelson_api keelson_gateway keelson_access keelson_passwords keelson_point_in_time keelson_backup keelson_node keelson_watch keelson_lease keelson_apply keelson_tls keelson_proto)
