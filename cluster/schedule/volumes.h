// The volumes controller. It keeps each volume's record current, and tells the placer which hosts
// the data of a slot allows:
//
//   the volume has                     the container may run
//   a valid copy                       on that host, if the copy is still there
//   no record, but copies or users     where it is in use, or else on a host that has a copy
//   neither, or was removed            on a host without an outdated copy; a generation begins
//
// A generation also begins in place of a valid copy that cannot be used, if the volume is ephemeral
// or a user has asked for that.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/schedule/action.h"
#include "cluster/schedule/release_plan.h"
#include "cluster/schedule/volume_index.h"

namespace keelson::schedule {

// Returns the action that makes the stored record agree with the reports, if it does not.
std::optional<Action> ReconcileVolumeRecord(const std::string& name, const model::ClusterView& view,
                                            const VolumeIndex& index);

// The volumes of a container of `plan` in `slot`, with those that its image has declared so far.
std::vector<model::DataMount> DataOfSlot(const ServicePlan& plan, const model::SlotId& slot,
                                         const VolumeIndex& index);

// Whether the copy of one of `data` on the allocation's host was given up for one on another host.
bool HasAbandonedCopy(const model::Allocation& allocation,
                      const std::vector<model::DataMount>& data, const VolumeIndex& index);

// What the volumes of one new container demand of its host.
class VolumeNeeds {
 public:
  enum class Mode {
    kKeep,     // Every valid copy is used.
    kAbandon,  // Those that may be given up do not count.
  };

  // `requested` is RolloutStatus::new_volumes. The references outlive this object.
  VolumeNeeds(const model::ClusterView& view, const VolumeIndex& index,
              const std::map<std::string, int64_t>& requested)
      : view_(view), index_(index), requested_(requested) {}

  void Add(const model::DataMount& mount, const model::SlotId& slot, const Service& service);
  // Adds the host path `name` of another slot, which this container shares.
  void AddSharedPath(const std::string& name);

  bool empty() const { return needs_.empty(); }
  bool CanAbandon() const;
  // Why no host will do until a user acts.
  std::optional<std::string> Problem(Mode mode) const;
  std::vector<Tie> Ties(Mode mode) const;
  // The volumes that start empty if the container runs on `host`.
  std::map<std::string, model::NewVolume> NewVolumesOn(const std::string& host,
                                                       model::Millis now) const;

 private:
  struct Need {
    model::DataMount mount = {};
    std::set<std::string> hosts = {};     // Where the valid data is. Empty if there is none yet.
    std::set<std::string> outdated = {};  // Hosts with another copy.
    int64_t generation = 0;               // The newest one so far.
    int64_t reported = 0;                 // The newest one that a host has reported.
    bool pending = false;                 // An allocation is about to begin that generation.
    bool may_abandon = false;
    bool is_mounted = true;  // False for the host path of another slot.
    std::optional<std::string> problem = {};
  };

  Need NeedOf(const model::DataMount& mount) const;
  void FindCopies(const Service& service, Need& need) const;
  bool HasOtherUser(const std::string& name, const model::SlotId& slot) const;

  const model::ClusterView& view_;
  const VolumeIndex& index_;
  const std::map<std::string, int64_t>& requested_;
  std::vector<Need> needs_;
};

}  // namespace keelson::schedule
