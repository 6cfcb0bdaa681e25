// ZooKeeper's state in memory, while its files are read.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "proto/keelson/zookeeper.pb.h"
#include "server/znodes/protocol.h"

namespace keelson::server::zookeeper {

struct ImportedNode {
  v1::Znode znode;  // the number of children is set by Finish
  std::string data = {};

  void SetData(std::optional<std::string_view> bytes);
};

struct LogHeader {
  int64_t session = 0;
  int64_t zxid = 0;
  int64_t time_ms = 0;
};

// ZooKeeper writes a snapshot while writes go on. So a change from the log may already be in it, or
// may concern a node that a later change has deleted.
struct ImportedTree {
  std::map<std::string, ImportedNode, std::less<>> nodes;  // by path
  std::map<int64_t, int32_t> sessions;                     // their timeouts
  std::map<int64_t, std::set<std::string>> ephemerals;     // by session; may name deleted nodes
  int64_t zxid = 0;                                        // of the last change
  int64_t logged_zxid = 0;  // of the last record of the logs that were read
  bool has_torn_log = false;

  void Add(std::string_view path, ImportedNode node);

  // Applies one change of the log. Marks `in` as failed if the change cannot be read.
  void Replay(const LogHeader& header, OpCode opcode, JuteReader& in);

  // Drops the ephemeral nodes of ended sessions, adds missing fixed nodes, and counts children.
  // DataLoss: the nodes do not form a tree.
  absl::Status Finish();
};

}  // namespace keelson::server::zookeeper
