// Decides which members the network connects to and admits, and ends a member that was removed.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "raft/core.h"
#include "server/node/node_context.h"

namespace keelson::server {

// Loop thread only.
class PeerRoster {
 public:
  struct Parts {  // They outlive it.
    raft::Core& core;
  };
  PeerRoster(NodeContext& context, const Parts& parts) : context_(context), parts_(parts) {}

  // By what is committed: a removal that is not may be taken back, and whoever is refused as
  // removed stops for good.
  PeerRefusal Admit(const PeerHello& peer) const;
  // What is committed, so that nobody joins under an id that is taken back. Only a second voter has
  // to start before its addition can be committed (MembershipDesk::IsSettledSecondVoter).
  std::vector<KnownMember> KnownMembers() const;
  void OnRefused(const PeerFault& fault);
  void UpdatePeers();
  void TellPeers();
  // An election timeout after a removal: who was asked for it answers first.
  void PartWithRemoved();

 private:
  uint64_t IncarnationOf(raft::NodeId member) const;

  NodeContext& context_;
  const Parts parts_;
  // The configurations in force and committed that the network was told.
  std::pair<raft::Index, raft::Index> peers_as_of_{UINT64_MAX, UINT64_MAX};
  std::map<raft::NodeId, std::vector<std::string>> peers_told_;  // with their URLs
  std::map<raft::NodeId, Instant> leaving_;  // until when the network keeps them
  int removed_ticks_ = 0;                    // since this member knows that it was removed
};

}  // namespace keelson::server
