keelson_library(keelson_zookeeper
  SRCS audit.cc clients.cc connection.cc credentials.cc dispatcher.cc four_letters.cc handshake.cc jaas.cc outbox.cc
       pipeline.cc port.cc reads.cc reaper.cc renewal.cc request.cc sasl.cc slow_metrics.cc watch_requests.cc watch_table.cc
  DEPS keelson_budget keelson_znodes keelson_node absl::btree absl::flat_hash_map absl::flat_hash_set absl::node_hash_map)

# Reads ZooKeeper's data directory.
keelson_library(keelson_zookeeper_import
  SRCS import.cc imported_tree.cc log_file.cc snapshot_file.cc
  DEPS keelson_znodes keelson_node z snappy)

# Writes ZooKeeper's data directory.
keelson_library(keelson_zookeeper_export
  SRCS export.cc export_plan.cc snapshot_writer.cc
  DEPS keelson_zookeeper_import keelson_apply z)
