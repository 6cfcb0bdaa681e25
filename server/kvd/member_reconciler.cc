#include "server/kvd/member_reconciler.h"

#include <algorithm>
#include <utility>

#include "server/kvd/log_caller.h"
#include "server/loop/asio_loop.h"

namespace keelson::server {

MemberReconciler::MemberReconciler(AsioLoop& loop, Node& node, PeerNetwork& network,
                                   const Logger& logger, Options options)
    : loop_(loop),
      node_(node),
      network_(network),
      logger_(logger),
      options_(std::move(options)),
      probes_(loop, options_.transport) {
  Tick();
}

MemberReconciler::~MemberReconciler() { loop_.Cancel(timer_); }

void MemberReconciler::Tick() {
  const Duration period = node_.options().election_timeout;
  timer_ = loop_.After(period, [this] { Tick(); });
  if (!node_.core().IsLeader()) absent_since_.clear();
  for (const ListedMember& member : options_.listed) {
    if (member.name == node_.options().name) continue;
    if (node_.core().IsLeader()) Reconcile(member);
    if (node_.configuration().members.empty()) DialClusterOf(member);
  }

  if (stop_ == nullptr) return;
  const Duration waited = loop_.Now() - stop_requested_;
  // Optional members may have received their signals at the same moment.
  if (waited < 3 * period) return;
  if (!IsNeededForRemoval() || waited > options_.absence_timeout + 20 * period) {
    loop_.Post(std::exchange(stop_, nullptr));
  }
}

void MemberReconciler::Reconcile(const ListedMember& member) {
  const raft::NodeId id = IdAt(member);
  const auto is_active = [id](const auto& peer) { return peer.id == id && peer.recently_active; };
  if (std::ranges::any_of(node_.core().View().peers, is_active)) {
    absent_since_.erase(id);
    return;
  }

  // Read before the inquiry: a member that starts meanwhile has not lost its directory.
  const bool had_data = node_.core().committed_configuration().IncarnationOf(id) != 0;
  probes_.Ask(member, [this, &member, id,
                       had_data](const absl::StatusOr<ClusterMembers>& response) {
    if (!node_.core().IsLeader() || IdAt(member) != id) return;
    const bool empty = response.ok() && ReportsEmpty(member, *response);
    const bool runs = response.ok() && response->cluster_id == node_.identity().cluster_id;
    if (!empty && !runs) return OnAbsent(member, id);
    absent_since_.erase(id);
    if (empty && id.IsNone()) {
      Change(member, {MemberChange::Kind::kAddLearner, id, member.peer_urls}, "add a learner");
    } else if (empty && had_data) {
      Change(member, {MemberChange::Kind::kRemove, id, {}}, "remove a member that lost its data");
    }
  });
}

void MemberReconciler::OnAbsent(const ListedMember& member, raft::NodeId id) {
  // An absent learner would keep others from joining, because of --max-learners. If a first member
  // is absent too, the cause is a fault and not scaling down, and the voter may be needed again.
  const bool removable =
      node_.configuration().IsLearner(id) || (member.optional && FirstMembersAreActive());
  if (id.IsNone() || !removable) {
    absent_since_.erase(id);
    return;
  }
  const Instant since = absent_since_.try_emplace(id, loop_.Now()).first->second;
  if (loop_.Now() - since < options_.absence_timeout) return;
  Change(member, {MemberChange::Kind::kRemove, id, {}}, "remove an absent member");
}

void MemberReconciler::Change(const ListedMember& member, MemberChange change, const char* action) {
  if (std::exchange(changing_, true)) return;
  node_.ChangeMember(std::move(change), [this, &member, action](const absl::Status& status,
                                                                raft::NodeId id) {
    changing_ = false;
    const bool repeated = std::exchange(last_results_[member.name], status) == status;
    if (status.ok()) {
      logger_.Info(kKvdCaller, "changed the membership for --auto-join",
                   {{"action", action}, {"name", member.name}, {"member-id", Hex(id.value())}});
    } else if (!repeated) {
      logger_.Warn(
          kKvdCaller, "a change of the membership is not confirmed; retrying",
          {{"action", action}, {"name", member.name}, {"error", std::string(status.message())}});
    }
  });
}

// A new member knows no peers until the leader dials it. If it was removed before that, only a
// handshake of its own can reveal the removal.
void MemberReconciler::DialClusterOf(const ListedMember& member) {
  probes_.Ask(member, [this](const absl::StatusOr<ClusterMembers>& response) {
    if (!response.ok() || response->cluster_id != node_.identity().cluster_id) return;
    if (response->members.empty() || !node_.configuration().members.empty()) return;
    // Replacing the peers could close the connection on which the first snapshot arrives.
    if (!node_.core().leader().IsNone()) return;
    std::map<raft::NodeId, std::vector<std::string>> peers;
    for (const KnownMember& known : response->members) peers[known.id] = known.peer_urls;
    network_.SetPeers(peers);
  });
}

raft::NodeId MemberReconciler::IdAt(const ListedMember& member) const {
  for (const auto& [id, info] : node_.core().committed_configuration().members) {
    if (std::ranges::is_permutation(info.peer_urls, member.peer_urls)) return id;
  }
  return {};
}

raft::NodeSet MemberReconciler::OptionalVoters() const {
  raft::NodeSet voters;
  for (const ListedMember& member : options_.listed) {
    const raft::NodeId id = IdAt(member);
    if (member.optional && node_.core().committed_configuration().IsVoter(id)) voters.insert(id);
  }
  return voters;
}

bool MemberReconciler::FirstMembersAreActive() const {
  const raft::NodeSet optional = OptionalVoters();
  // The leader keeps a removed member among its peers for a while.
  return std::ranges::all_of(node_.core().View().peers, [this, &optional](const auto& peer) {
    return peer.recently_active || !node_.configuration().IsVoter(peer.id) ||
           optional.contains(peer.id);
  });
}

bool MemberReconciler::IsNeededForRemoval() const {
  const auto is_up = [this](raft::NodeId id) {
    return id == node_.identity().member || network_.Connected(id, PeerChannel::kUrgent);
  };
  const raft::NodeSet& voters = node_.core().committed_configuration().voters;
  const auto up = static_cast<size_t>(std::ranges::count_if(voters, is_up));
  return up == voters.size() / 2 + 1 && !std::ranges::all_of(OptionalVoters(), is_up);
}

void MemberReconciler::WhenSafeToStop(std::function<void()> stop) {
  const raft::NodeSet optional = OptionalVoters();
  if (optional.empty() || optional.contains(node_.identity().member)) {
    return loop_.Post(std::move(stop));
  }
  logger_.Info(kKvdCaller,
               "received signal; serving on while absent optional members make this "
               "member necessary for the quorum");
  stop_ = std::move(stop);
  stop_requested_ = loop_.Now();
}

}  // namespace keelson::server
