keelson_not_fuzzed()
keelson_library(keelson_node
  SRCS apply_loop.cc auto_compactor.cc backup.cc checkpoint_maker.cc cluster_clock.cc convert.cc disk_guard.cc drop_rule.cc entry_lookup.cc
       early_reads.cc file_verifier.cc first_flags.cc freshness.cc held_messages.cc identity.cc inspect.cc journal.cc leader_moves.cc leadership.cc
       learner_promoter.cc lease_desk.cc log_directory.cc log_repair.cc log_tie_keeper.cc lost_end.cc machine.cc member_change.cc member_files.cc
       membership_desk.cc node.cc node_open.cc node_peers.cc node_turn.cc node_wiring.cc only_member.cc own_entries.cc peer_roster.cc
       proposals.cc raft_outbox.cc reads.cc recovery.cc repair_record.cc restore.cc slow_log.cc snapshot_receiver.cc snapshot_sender.cc
       space_policy.cc state_audit.cc state_check.cc state_piece.cc store_feed.cc store_health.cc store_keeper.cc store_repair.cc
       busy_members.cc forward_probe.cc peer_port.cc stall_detector.cc store_switch.cc write_intake.cc zookeeper_prefix.cc
       key_fetcher.cc put_group.cc
  DEPS keelson_etcd_backup keelson_raft keelson_wal keelson_mvcc keelson_snapshot keelson_access keelson_apply keelson_lease
       keelson_watch keelson_logger keelson_proto absl::btree absl::flat_hash_map absl::statusor)
