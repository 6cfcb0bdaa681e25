// The admission controller. Deployers write their records directly, including the rollout status,
// so a release or a job reaches the other controllers only if
//
// 1. it stays within the limits (model/app_limits.h),
// 2. the application's confinement allows it (model/confinement.h), and
// 3. each of its resources is free, is the application's own, or is shared by its owner.
//
// The application then claims those resources. It keeps a claim while an admitted spec or an
// allocation needs it, and an owner also keeps what it shares.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/schedule/action.h"
#include "cluster/schedule/app_task.h"
#include "cluster/schedule/placement.h"

namespace keelson::schedule {

// For one decision about one application.
class Admission {
 public:
  // The references outlive it.
  Admission(const model::AppId& app, const model::ClusterView& cluster,
            const std::vector<AppTask>& tasks, Placement& placement);

  // These return the reason for a refusal.
  std::optional<std::string> Admit(const model::Release& release);
  std::optional<std::string> Admit(const std::string& name, const model::Job& job);

  // Claims the resources of the allocations and of the admitted specs, and gives up the others.
  Decision Publish();

 private:
  std::optional<std::string> Reserve(model::ResourceIds resources);

  const model::AppId& app_;
  const model::ClusterView& cluster_;
  Placement& placement_;
  const bool has_owners_;
  model::ResourceIds needed_;
};

// Explains that the share is missing, and how to get it.
std::string RefusalFor(const model::Share& missing);

// Returns the shares and then the claims for all that the applications use, unless the view has an
// OwnershipState. Once none is left to write, it returns that record.
Decision RecordExistingUses(const model::ClusterView& cluster, model::Millis now);

// For a new leader, before its first decision: returns the same writes for the releases that a
// leader without owners has accepted since the OwnershipState was written. Call it until it returns
// none. It relies on the rollout status, which deployers can write, and so returns nothing in a
// cluster with a confinement. Such a cluster has no older agent.
Decision RecordMissedUses(const model::ClusterView& cluster);

// Returns the writes after which a new cluster admits the applications of `saved` in any order,
// with their confinements. They include no claims, which its scheduler would overwrite.
Decision RestoreOwners(model::ClusterView saved, model::Millis now);

}  // namespace keelson::schedule
