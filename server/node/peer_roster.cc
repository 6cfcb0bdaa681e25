#include "server/node/peer_roster.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/node/log_caller.h"
#include "server/node/removed.h"

namespace keelson::server {
namespace {

absl::Status Removed(const NodeOptions& options) {
  return MarkMemberRemoved(absl::FailedPreconditionError(absl::StrCat(
      "this member has been removed from the cluster. Keep --data-dir ", options.data_dir,
      ": if another member was started with --force-new-cluster, it may hold writes that the "
      "cluster lacks (kvd inspect). To have a member here again, run `kvctl node add` if `kvctl "
      "init` has set up this machine. Otherwise move the directory aside, add a new member (kvctl "
      "member add), and start it with --initial-cluster-state existing")));
}

absl::Status WrongDirectory(const NodeOptions& options, raft::NodeId self) {
  const std::string id = Hex(self.value());
  return absl::FailedPreconditionError(absl::StrCat(
      "member ", id, " has had another data directory than --data-dir ", options.data_dir,
      ": without that one it may have forgotten its votes and writes. Start it on that one, or "
      "remove it (kvctl member remove ",
      id,
      "), move the directory aside and add it as a new member (kvctl member add); kvctl member "
      "replace ",
      id, " removes and adds it"));
}

}  // namespace

PeerRefusal PeerRoster::Admit(const PeerHello& peer) const {
  const raft::Configuration& configuration = parts_.core.committed_configuration();
  if (configuration.removed.contains(peer.id)) return PeerRefusal::kRemovedMember;
  // An unknown one may have joined while this member was away.
  const uint64_t known = configuration.IncarnationOf(peer.id);
  if (known != 0 && known != peer.incarnation) return PeerRefusal::kWrongIncarnation;
  return PeerRefusal::kNone;
}

std::vector<KnownMember> PeerRoster::KnownMembers() const {
  const raft::Configuration& committed = parts_.core.committed_configuration();
  const bool alone =
      committed.voters.size() == 1 && committed.voters.contains(context_.identity.member);
  std::vector<KnownMember> known;
  for (const auto& [id, info] : alone ? parts_.core.configuration().members : committed.members) {
    known.push_back({id, IncarnationOf(id), info.peer_urls});
  }
  return known;
}

void PeerRoster::OnRefused(const PeerFault& fault) {
  context_.logger->Error(kNodeCaller, "the handshake with another member failed",
                         {{"peer", Hex(fault.peer.value())},
                          {"refused-by-peer", fault.by_peer},
                          {"why", fault.detail}});
  if (!fault.by_peer) return;
  if (fault.reason == PeerRefusal::kRemovedMember) context_.fatal(Removed(context_.options));
  if (fault.reason == PeerRefusal::kWrongIncarnation) {
    context_.fatal(WrongDirectory(context_.options, context_.identity.member));
  }
}

void PeerRoster::UpdatePeers() {
  const std::pair as_of(parts_.core.configuration_index(),
                        parts_.core.committed_configuration_index());
  if (context_.peers.network() == nullptr || as_of == peers_as_of_) return;
  peers_as_of_ = as_of;
  TellPeers();
}

void PeerRoster::TellPeers() {
  std::map<raft::NodeId, std::vector<std::string>> all;
  // Also who is about to leave: its copy may be needed to commit that.
  for (const raft::Configuration* configuration :
       {&parts_.core.configuration(), &parts_.core.committed_configuration()}) {
    for (const auto& [id, info] : configuration->members) {
      if (id != context_.identity.member) all.emplace(id, info.peer_urls);
    }
  }
  // And who has just left: over the connections that are open it hears that this is committed.
  const Instant now = context_.loop->Now();
  for (const auto& [id, urls] : peers_told_) {
    if (all.contains(id)) {
      leaving_.erase(id);
    } else if (leaving_.try_emplace(id, now + context_.options.election_timeout).first->second >
               now) {
      all.emplace(id, urls);
    } else {
      leaving_.erase(id);
    }
  }
  peers_told_ = all;
  context_.peers.network()->SetPeers(all);
}

void PeerRoster::PartWithRemoved() {
  const Instant now = context_.loop->Now();
  const bool parts = std::any_of(leaving_.begin(), leaving_.end(),
                                 [now](const auto& leaves) { return leaves.second <= now; });
  if (parts) TellPeers();
  if (!parts_.core.committed_configuration().removed.contains(context_.identity.member)) return;
  if (++removed_ticks_ > context_.options.election_timeout / context_.options.heartbeat)
    context_.fatal(Removed(context_.options));
}

// Also one that is not committed: its member has started all the same.
uint64_t PeerRoster::IncarnationOf(raft::NodeId member) const {
  for (const raft::Configuration* known :
       {&parts_.core.committed_configuration(), &parts_.core.configuration()}) {
    if (known->IncarnationOf(member) != 0) return known->IncarnationOf(member);
  }
  for (const raft::PeerStatus& peer : parts_.core.View().peers) {
    if (peer.id == member) return peer.incarnation_seen;
  }
  return 0;
}

}  // namespace keelson::server
