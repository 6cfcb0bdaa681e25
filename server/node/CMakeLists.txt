keelson_not_fuzzed()
keelson_library(keelson_node
  SRCS auto_compactor.cc backup.cc cluster_clock.cc convert.cc disk_guard.cc freshness.cc held_messages.cc first_flags.cc identity.cc inspect.cc journal.cc leader_moves.cc lease_desk.cc log_directory.cc machine.cc member_change.cc membership_desk.cc
       node.cc node_check.cc node_force.cc node_open.cc node_peers.cc node_snapshot.cc node_space.cc node_tie.cc node_turn.cc own_entries.cc proposals.cc reads.cc slow_log.cc
       entry_lookup.cc log_repair.cc node_log_repair.cc
       snapshot_receiver.cc snapshot_sender.cc state_check.cc state_piece.cc store_keeper.cc store_switch.cc
       node_repair.cc repair_record.cc state_audit.cc store_repair.cc restore.cc
  DEPS keelson_etcd_backup keelson_raft keelson_wal keelson_mvcc keelson_snapshot keelson_access keelson_apply keelson_lease
       keelson_watch keelson_logger keelson_proto absl::btree absl::flat_hash_map absl::statusor)
