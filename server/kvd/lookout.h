// Looks at the member twice a second, for what the log should tell of it.
#pragma once

#include <optional>

#include "server/kvd/compaction_log.h"
#include "server/kvd/contact_log.h"
#include "server/node/node.h"
#include "server/peer/asio_peer_network.h"

namespace keelson::server {

// Loop thread only.
class Lookout {
 public:
  // All outlive it. REQUIRES: the node is started.
  Lookout(Loop& loop, const Logger& logger, Node& node, const AsioPeerNetwork& peers);
  ~Lookout();
  Lookout(const Lookout&) = delete;
  Lookout& operator=(const Lookout&) = delete;

  // From now on, the service manager's status line shows whether the member has a leader.
  void ReportStatus();

 private:
  void Look();

  Loop& loop_;
  Node& node_;
  const AsioPeerNetwork& peers_;
  ContactLog contacts_;
  CompactionLog compactions_;
  std::optional<bool> reported_leader_;  // unset before ReportStatus
  Loop::TimerId timer_ = 0;
};

}  // namespace keelson::server
