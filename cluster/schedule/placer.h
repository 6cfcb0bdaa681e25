// The placement controller. It finds the host for each new container of one application, preempts
// less important containers if that frees capacity, and writes the allocation.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/schedule/action.h"
#include "cluster/schedule/data_placement.h"
#include "cluster/schedule/placement.h"
#include "cluster/schedule/slots.h"

namespace keelson::schedule {

class Placer {
 public:
  using Choice = DataPlacement::Choice;

  // All arguments outlive this object. `placement` learns of each container that is placed.
  Placer(const model::AppId& app, const model::ClusterView& cluster, Placement& placement,
         const ReleasePlan& plan, const model::RolloutStatus& rollout, model::Millis now)
      : app_(app),
        cluster_(cluster),
        placement_(placement),
        plan_(plan),
        now_(now),
        step_(rollout.step),
        data_(app, cluster, placement.volumes(), plan, rollout.new_volumes) {}

  // For an application whose containers must be together: chooses their host.
  void ChooseSharedHost(const std::vector<AppTask>& tasks, const model::RolloutStatus& rollout);
  const std::optional<std::string>& shared_host() const { return shared_host_; }
  // Set if such an application fits on no host.
  const std::optional<Choice>& no_shared_host() const { return no_shared_host_; }

  // The only host that the slot's container may have: the shared host, that of a namespace owner,
  // or the target of a requested move.
  std::optional<std::string> RequiredHost(const SlotTable& table, const ServiceSlots& service,
                                          size_t index, const model::DesiredState& desired);

  // The best host for a container that replaces those of `slot`.
  Choice Choose(const ServicePlan& plan, const Slot& slot, const std::set<std::string>& avoid,
                const std::optional<std::string>& required);

  // For a slot that fits nowhere: chooses the host of `old`, if the slot fits there without `old`.
  Choice ChooseInPlace(const ServicePlan& plan, const Slot& slot, const AppTask& old,
                       const std::set<std::string>& avoid);

  // Counts the task as gone. The decision must delete it together with the next allocation.
  void GiveUp(const AppTask& task) { placement_.Remove(*task.id); }

  // Notes a task that keeps its capacity for now, but does not stay. It no longer keeps the new
  // containers of its service away from its host.
  void NoteLeaving(const AppTask& task);

  // Removes less important containers so that the slot's fits. Returns their host, if there is one.
  std::optional<std::string> Preempt(const ServicePlan& plan, const Slot& slot,
                                     const std::optional<std::string>& required,
                                     Decision* decision);

  // REQUIRES: `choice` has a host.
  PutAllocation Place(const ServicePlan& plan, const Hashes& hashes, const Slot& slot,
                      const Choice& choice);

  // Returns why the slot must stay empty, if its data is in the last pass of a move.
  std::optional<std::string> HoldOn(const ServicePlan& plan, const Slot& slot) const;

 private:
  Choice ChooseByData(const ServicePlan& plan, const Slot& slot, const std::set<std::string>& avoid,
                      const std::optional<std::string>& required);
  Choice ChooseForWhole(const std::set<std::string>& avoid) const;
  bool MayIgnoreDrain() const;
  std::optional<std::string> OnlyHostOf(const ServicePlan& plan, const Slot& slot,
                                        const std::optional<std::string>& required) const;
  Placement::Replaced ReplacedBy(const Service& service, const Slot& slot) const;
  Choice ChooseBesideAnchors(const ServicePlan& plan, const Slot& slot,
                             const std::set<std::string>& avoid);
  Choice ChooseBesideReader(const ServicePlan& plan, const Slot& slot,
                            const std::set<std::string>& avoid, const model::ServiceId& reader);
  std::optional<model::ServiceId> ReaderToJoin(const ServicePlan& plan) const;
  std::optional<model::ServiceId> ReaderOfAnyService() const;
  bool AwaitsReader(const ServicePlan& plan, const Slot& slot) const;
  std::optional<std::string> ChooseHome();
  std::optional<std::string> AwaitedHome(const ServicePlan& plan, const Slot& slot) const;
  std::optional<std::string> MoveTarget(const ServicePlan& plan, const Slot& slot,
                                        const model::DesiredState& desired);

  const model::AppId& app_;
  const model::ClusterView& cluster_;
  Placement& placement_;
  const ReleasePlan& plan_;
  const model::Millis now_;
  const model::RolloutStatus::Step step_;
  DataPlacement data_;
  std::optional<std::string> shared_host_;
  std::optional<Choice> no_shared_host_;
  // For an application with an Affinity: the host of an anchor, and that of any container.
  std::optional<std::string> anchor_host_;
  std::optional<std::string> last_host_;
  std::map<std::string, Placement::Replaced> leaving_;  // By service.
};

}  // namespace keelson::schedule
