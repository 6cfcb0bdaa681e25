keelson_library(keelson_mvcc
  SRCS apply_batch.cc batch.cc batch_commit.cc batch_read.cc checkpoint_mend.cc codec.cc count_index.cc hash_kv.cc
       history_cursor.cc jobs.cc lease_key_cursor.cc manifest_tail.cc memory_metadata_fs.cc
       mvcc_store.cc range_cursor.cc read_view.cc record_reader.cc retention.cc revision_at.cc
       rocks_db.cc rocks_env.cc rocks_fs.cc rocks_options.cc store_core.cc types.cc verify_job.cc
       table_guard.cc version.cc attached_keys.cc batch_spill.cc gaps.cc live_scan.cc spill.cc
       flush.cc key_table.cc merged_scan.cc record_layer.cc table_files.cc write_buffer.cc
       large_values.cc stored_versions.cc value_collector.cc write_limiter.cc
  DEPS keelson_base keelson_fs keelson_rocksdb absl::btree absl::flat_hash_map absl::hash
       absl::function_ref absl::inlined_vector absl::status absl::statusor absl::strings)
