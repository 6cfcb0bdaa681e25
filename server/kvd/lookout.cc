#include "server/kvd/lookout.h"

#include <utility>

#include "server/kvd/service_manager.h"

namespace keelson::server {
namespace {

constexpr Duration kPeriod = std::chrono::milliseconds(500);

// What a member says of itself, else what the configuration says of it, else its id.
std::string NameOf(const Node& node, raft::NodeId id, const raft::MemberInfo& info) {
  const MemberFacts* const said = node.facts().FindMember(id.value());
  if (said != nullptr && !said->name.empty()) return said->name;
  return info.name.empty() ? Hex(id.value()) : info.name;
}

Contacts ContactsOf(const Node& node, const AsioPeerNetwork& peers) {
  const raft::Configuration& configuration = node.configuration();
  const raft::NodeId self = node.identity().member;
  Contacts contacts;
  contacts.has_leader = !node.status().leader.IsNone();
  contacts.votes = configuration.IsVoter(self);
  auto links = peers.Links();
  for (const auto& [id, info] : configuration.members) {
    if (id == self) continue;
    AsioPeerNetwork::Link& link = links[id];
    contacts.others[id.value()] = {.name = NameOf(node, id, info),
                                   .url = std::move(link.url),
                                   .votes = configuration.IsVoter(id),
                                   .connected = link.connected,
                                   .trouble = std::move(link.trouble)};
  }
  return contacts;
}

}  // namespace

Lookout::Lookout(Loop& loop, const Logger& logger, Node& node, const AsioPeerNetwork& peers)
    : loop_(loop), node_(node), peers_(peers), contacts_(&logger), compactions_(&logger) {
  Look();
}

Lookout::~Lookout() { loop_.Cancel(timer_); }

void Lookout::ReportStatus() {
  const bool has_leader = node_.HasLeader();
  if (has_leader != reported_leader_.value_or(true)) TellServing(has_leader);
  reported_leader_ = has_leader;
}

void Lookout::Look() {
  if (reported_leader_) ReportStatus();
  contacts_.Look(ContactsOf(node_, peers_), loop_.Now());
  compactions_.Look(node_.store().compact_revision(), node_.counters().state_walks);
  timer_ = loop_.After(kPeriod, [this] { Look(); });
}

}  // namespace keelson::server
