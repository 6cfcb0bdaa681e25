// The open connections of the port, for the limit of one address and for `stat` and `cons`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "server/znodes/protocol.h"
#include "server/zookeeper/options.h"
#include "server/zookeeper/watch_table.h"

namespace keelson::server::zookeeper {

struct ClientInfo {
  std::string peer;
  int64_t established_ms = 0;  // since 1970
  int64_t session = 0;         // 0 until the handshake has ended
  int64_t timeout_ms = 0;
  Stats stats = {};

  // Of the last response.
  OpCode opcode = OpCode::kPing;
  int32_t xid = 0;
  int64_t zxid = 0;
  Instant responded = {};
  Duration latency = {};
};

// Loop thread only.
class Clients {
 public:
  // The result is valid until Remove.
  ClientInfo& Add(ConnectionId id, const std::string& peer, int64_t now_ms);
  void Remove(ConnectionId id);

  // The number of connections that have the address of `peer`.
  size_t CountAt(const std::string& peer) const;

  // One line for each connection, in ZooKeeper's format.
  enum class Detail { kCounters, kSessions };
  std::string Text(Detail detail) const;

 private:
  std::map<ConnectionId, ClientInfo> clients_;
  std::map<std::string, size_t> counts_;  // by address
};

}  // namespace keelson::server::zookeeper
