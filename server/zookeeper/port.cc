#include "server/zookeeper/port.h"

#include <utility>

#include "server/zookeeper/connection.h"
#include "server/zookeeper/context.h"
#include "server/zookeeper/four_letters.h"
#include "server/zookeeper/reaper.h"

namespace keelson::server::zookeeper {

struct Port::Parts {
  Parts(Node& node, Options options) : context{node, std::move(options)} {}

  Context context;
  Reaper reaper{context.node, context.options.reap_interval};
  Instant had_leader = context.started;
  Loop::TimerId timer = 0;
};

Port::Port(Node& node, Options options)
    : parts_(std::make_unique<Parts>(node, std::move(options))) {
  node.AddObserver(&parts_->context.dispatcher);
  CheckQuorum();
}

Port::~Port() {
  parts_->context.node.loop().Cancel(parts_->timer);
  parts_->context.node.RemoveObserver(&parts_->context.dispatcher);
}

SessionFactory Port::sessions() {
  return [&context = parts_->context](SessionHost& host, const std::string& peer,
                                      std::shared_ptr<const CallerCertificate> certificate) {
    return std::make_unique<Connection>(context, host, peer, std::move(certificate));
  };
}

const Stats& Port::stats() const { return parts_->context.stats; }
size_t Port::connections() const { return parts_->context.dispatcher.connections(); }
size_t Port::watches() const { return parts_->context.dispatcher.watches().watches(); }
bool Port::is_prefix_in_use() const { return IsPrefixInUse(parts_->context.node); }

void Port::CheckQuorum() {
  Context& context = parts_->context;
  Node& node = context.node;
  const Instant now = node.loop().Now();
  if (node.HasLeader()) parts_->had_leader = now;
  const bool read_only = now - parts_->had_leader >= 2 * node.options().election_timeout;
  if (std::exchange(context.read_only, read_only) != read_only) {
    context.dispatcher.CloseAll(read_only ? "the member has lost its quorum" : "");
  }
  parts_->timer = node.loop().After(node.options().heartbeat, [this] { CheckQuorum(); });
}

}  // namespace keelson::server::zookeeper
