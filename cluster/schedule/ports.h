// The ports controller. A port of the whole cluster belongs to one application, from the first
// release that publishes it until neither a container nor a release that may still run does.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "cluster/schedule/action.h"

namespace keelson::schedule {

// The stored claims, together with those that the present decision is about to write.
class PortOwners {
 public:
  // `view` outlives it.
  explicit PortOwners(const model::ClusterView& view) : view_(view) {}

  // Takes back what Claim() did.
  void Refresh();
  void Claim(const model::ClusterPort& port, const model::PortClaim& claim);
  // Returns the claim of another application on a port that overlaps `port`.
  const model::PortClaim* RivalOf(const model::AppId& app, const model::ClusterPort& port) const;
  // Changes whenever any answer may.
  uint64_t version() const { return version_ + view_.resources().port_changes(); }

 private:
  const model::ClusterView& view_;
  std::map<model::ClusterPort, model::PortClaim> claimed_;
  uint64_t version_ = 0;
};

struct PortsResult {
  Decision decision = {};
  // By service: why it must get no new container.
  std::map<std::string, std::string> conflicts = {};
  bool depends_on_others = false;  // Another application has one of its ports.
};

// Claims the ports of `active`, and gives up those that neither it nor `good` publishes. `good` is
// the last release that was ready, or null. It has no conflicts, so that applications which shared
// a port under an earlier version keep running until they change. If a rollback has put `good`
// together, that holds only for the ports that a container of the application has.
PortsResult ReconcilePorts(const model::AppId& app, const model::ClusterView& cluster,
                           const model::Release& active, const model::Release* good,
                           PortOwners& owners);

// Gives up all ports of an application that is gone.
Decision ReleasePorts(const model::AppId& app, const model::ClusterView& cluster);

}  // namespace keelson::schedule
