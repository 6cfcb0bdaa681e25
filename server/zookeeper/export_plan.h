// Checks that ZooKeeper can take over the tree of a store, and decides the zxid and the sessions.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "proto/keelson/zookeeper.pb.h"
#include "server/zookeeper/export.h"
#include "storage/mvcc/mvcc_store.h"

namespace keelson::server::zookeeper {

struct ExportedSession {
  enum class Fate : uint8_t {
    kResumable,
    kExpires,            // ZooKeeper does not accept its password
    kExpiresUnderNewId,  // ZooKeeper might accept its password, and must not
  };
  Fate fate = Fate::kExpires;
  int64_t id = 0;  // in ZooKeeper
  int32_t timeout_ms = 0;
};

struct ExportPlan {
  int64_t revision = 0;
  int64_t zxid = 0;                             // from which ZooKeeper goes on
  std::map<int64_t, ExportedSession> sessions;  // by the id in the store; has every node's owner
  int64_t nodes = 0;
  int64_t ephemeral_nodes = 0;
  int64_t ttl_nodes = 0;
  int64_t dropped_keys = 0;
  int32_t max_data_bytes = 0;
  int64_t overflowed_counters = 0;  // sequence counters that do not fit ZooKeeper's int
  std::optional<std::string> first_overflowed_path;
};

// Reads every record of the tree once. FailedPrecondition: the store cannot be exported with these
// options. DataLoss: the records do not form a tree.
absl::StatusOr<ExportPlan> PlanExport(storage::MvccStore& store, const ExportOptions& options);

// Returns the report for the operator.
std::vector<std::string> DescribeExport(const ExportPlan& plan, const std::string& directory);

// Visits all nodes, each parent before its children, and stops at the first error.
using ZnodeVisitor = absl::FunctionRef<absl::Status(const std::string& path, const v1::Znode&)>;
absl::Status ForEachZnode(const storage::ReadView& view, ZnodeVisitor visit);

}  // namespace keelson::server::zookeeper
