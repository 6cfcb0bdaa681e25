// Keeps a member safe that has lost the end of its log, and with it perhaps terms, votes and
// acknowledgements: "A truncated log" in storage/wal/REPAIR.md. Loop thread only.
#pragma once

#include <map>
#include <vector>

#include "raft/core.h"

namespace keelson::server {

class LostEnd {
 public:
  // `core` outlives it. REQUIRES: the core neither votes nor campaigns (Core::SetPromisedLog).
  explicit LostEnd(raft::Core& core) : core_(core) {}

  // Sees each message before the core does. Returns true if the core must not get it.
  bool Intercept(raft::NodeId from, const raft::Message& message);
  // Returns the members that have not reported their term to this process.
  std::vector<raft::NodeId> Unheard() const;
  // Returns a message that `peer` refuses with its term.
  raft::Message TermRequest(raft::NodeId peer) const;
  // Whether the member may vote again.
  bool IsRecovered(raft::LogReader& log) const;

 private:
  void NoteTerm(raft::NodeId from, const raft::Message& message);

  raft::Core& core_;
  std::map<raft::NodeId, raft::Term> first_terms_;
};

}  // namespace keelson::server
