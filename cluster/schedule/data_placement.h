// Chooses hosts for the containers of one application so that each finds its data: the slot's own
// volumes, and the host paths that it shares with other containers.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "cluster/schedule/placement.h"
#include "cluster/schedule/volumes.h"

namespace keelson::schedule {

class DataPlacement {
 public:
  struct Choice : Placement::Choice {
    bool needs_user = false;  // No host fits, and waiting will not change that.
    std::map<std::string, model::NewVolume> new_volumes = {};  // For the allocation.
    bool create_host_paths = false;                            // The same.
  };
  // Returns the best host for `service`, which carries its ties.
  using Chooser = std::function<Placement::Choice(const Service& service)>;

  // `requested` is RolloutStatus::new_volumes. All arguments outlive this object.
  DataPlacement(const model::AppId& app, const model::ClusterView& cluster,
                const VolumeIndex& index, const ReleasePlan& plan,
                const std::map<std::string, int64_t>& requested)
      : app_(app), cluster_(cluster), index_(index), plan_(plan), requested_(requested) {}

  // A host in `avoid` is chosen only if giving up data is no alternative.
  Choice Choose(const ServicePlan& plan, int64_t slot, const std::set<std::string>& avoid,
                model::Millis now, const Chooser& choose) const;
  // The same for an application whose containers must all be on one host.
  Choice ChooseForWhole(const std::set<std::string>& avoid, model::Millis now,
                        const Chooser& choose) const;

  // The service with the ties that keep all of the slot's data.
  Service Tied(const ServicePlan& plan, int64_t slot) const;

  // The host that has the slot's lasting data.
  std::optional<std::string> HostOfSlot(const ServicePlan& plan, int64_t slot) const;
  // The host that has data of a single-replica service, and on which `plan` may run. The data of
  // `plan` itself goes first.
  std::optional<std::string> HostOfDataFor(const ServicePlan& plan) const;

  // Whether a user has allowed a volume of this rollout to start empty.
  bool MayGiveUpData() const;

  // Call it for each container that this decision places.
  void Placed(const ServicePlan& plan, const std::string& host);

 private:
  // Returns the tie to a container that only reads a shared host path, if there is one.
  std::optional<Tie> AddNeeds(const ServicePlan& plan, int64_t slot, VolumeNeeds& needs) const;
  std::optional<std::string> SharedPathOf(const ServicePlan& plan) const;
  std::optional<Tie> TieToReader(const ServicePlan& plan) const;
  std::optional<std::string> HostOfData(const ServicePlan& plan) const;
  bool Allows(const Service& service, const std::string& host) const;

  const model::AppId& app_;
  const model::ClusterView& cluster_;
  const VolumeIndex& index_;
  const ReleasePlan& plan_;
  const std::map<std::string, int64_t>& requested_;
  std::map<std::string, std::string> placed_;  // The hosts of services that share host paths.
};

}  // namespace keelson::schedule
