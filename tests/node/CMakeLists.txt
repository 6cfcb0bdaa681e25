# Whole nodes on simulated time, network and disks, and the parts of a node alone.
keelson_library(keelson_node_cluster
  SRCS node_cluster.cc
  DEPS keelson_sim_cluster GTest::gtest)

keelson_test(node_test
  SRCS auto_compactor_test.cc fresh_reads_test.cc freshness_test.cc disk_full_test.cc election_test.cc endpoints_test.cc entry_time_test.cc error_texts_test.cc
       follow_test.cc held_messages_test.cc identity_test.cc journal_test.cc lagging_peer_test.cc
       lease_checkpoint_test.cc lease_desk_test.cc lock_test.cc log_tie_test.cc member_change_test.cc membership_test.cc
       maintenance_test.cc named_writes_test.cc put_group_test.cc queues_test.cc range_limit_test.cc reads_test.cc slow_log_test.cc
       snapshot_receiver_test.cc snapshot_sender_test.cc etcd_file_test.cc restore_test.cc room_comes_back_test.cc snapshot_stream_test.cc
       start_test.cc state_check_test.cc state_questions_test.cc stop_test.cc store_repair_test.cc range_stream_test.cc watch_call_test.cc write_pressure_test.cc
       ${CMAKE_SOURCE_DIR}/tests/snapshot/snapshot_harness.cc
  DEPS keelson_node_cluster TIMEOUT 240)

keelson_test(bad_links_test
  SRCS slow_link_test.cc stall_test.cc
  DEPS keelson_node_cluster TIMEOUT 240)

keelson_test(log_repair_test
  SRCS drop_rule_test.cc log_repair_test.cc
  DEPS keelson_node_cluster TIMEOUT 240)

keelson_test(large_entry_test SRCS large_entry_test.cc lease_keys_test.cc DEPS keelson_node_cluster TIMEOUT 240)

keelson_test(machine_test
  SRCS disk_guard_test.cc key_fetcher_test.cc machine_test.cc store_keeper_test.cc
  DEPS keelson_store_harness keelson_node keelson_fs)
