// The rollout controller. It decides which release is active, when a slot may get its new
// container, and whether the release has succeeded.
//
//   kRolling --all slots are ready--> kReady
//      | a user pauses it: kPaused
//      | a container fails, and an earlier release was ready: kRollingBack --ready--> kRolledBack
//      | a container fails, and none was, or `failure_action` forbids a rollback: kFailed
//
// Only the services that a release changes can fail it. rollback.h says what a rollback restores.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/schedule/action.h"
#include "cluster/schedule/slots.h"

namespace keelson::schedule {

// One decision's changes to the rollout status: Observe(), Advance() and Publish(), in this order.
class Rollout {
 public:
  // Starts a new rollout if the desired release or attempt has changed.
  // REQUIRES: `view` has a desired state, and outlives this object.
  Rollout(const model::AppId& app, const model::AppView& view, const VolumeIndex& volumes,
          model::Millis now);

  const model::RolloutStatus& status() const { return status_; }
  // The desired release, or the last good one after a failure. Null if it is not stored.
  const model::Release* active_release() const;
  // The last release that was ready. Null if there is none.
  const model::Release* good_release() const;

  // Records which hosts have refused or accepted current containers, and what a rollback must keep.
  void Observe(const SlotTable& table, const model::ClusterView& cluster);
  const std::set<std::string>& HostsThatRefused(const std::string& service) const;

  // Moves to the next step. `failures` has the first failure of each service that has one.
  void Advance(const SlotTable& table, std::map<std::string, std::string> failures,
               std::vector<model::Waiting> waiting);
  // Whether Advance() has chosen another active release.
  bool begins_rollback() const { return begins_rollback_; }

  // Writes the status if it differs from the stored one, and deletes a release that is too old.
  Decision Publish(const std::vector<model::Waiting>& waiting_jobs);
  Decision FailWithoutRelease();

 private:
  void Fail(const SlotTable& table, const std::map<std::string, std::string>& failures);
  void RollBack(const SlotTable& table, const std::map<std::string, std::string>& failures,
                std::string message);
  void SetAsideUnrelated(const SlotTable& table, std::map<std::string, std::string>* failures);
  bool IsComplete(const SlotTable& table) const;
  void NoteNewVolumes(const VolumeIndex& volumes);
  void MarkGood(int64_t good);
  void SetStep(model::RolloutStatus::Step step, const std::string& message);

  const model::AppId& app_;
  const model::AppView& view_;
  const model::Millis now_;
  model::RolloutStatus status_;
  bool begins_rollback_ = false;
  std::optional<model::Release> mixture_;  // To be stored together with the status.
};

// Limits how many slots of one service are updated at a time.
class UpdateGate {
 public:
  UpdateGate(const ServiceSlots& service, const model::DesiredState& desired,
             const model::RolloutStatus& rollout, model::Millis now);

  // The time at which the `delay` after a replacement ends.
  std::optional<model::Millis> delayed_until() const { return delayed_until_; }

  // Returns why `slot` must keep its present container for now.
  std::optional<std::string> Objection(const Slot& slot) const;
  // Counts a slot whose replacement begins.
  void Admit(const Slot& slot);

 private:
  const ServiceSlots& service_;
  std::optional<std::string> paused_;  // The reason.
  std::optional<model::Millis> delayed_until_;
  std::vector<const Slot*> updating_;
};

// Whether the slot must wait for the `pre_start` steps, which run before the first replica starts.
bool AwaitsPreStart(const ServiceSlots& service, const Slot& slot);

// Returns the first `depends_on` entry of `service` that is not met, as the reason for waiting.
// `failures` has the failure of each service that has one.
std::optional<std::string> UnmetDependency(const Service& service, const SlotTable& table,
                                           const model::RolloutStatus& rollout,
                                           const std::map<std::string, std::string>& failures);

// "waiting for db to become ready"
std::string WaitingFor(const std::string& service, model::Dependency::Condition until);

}  // namespace keelson::schedule
