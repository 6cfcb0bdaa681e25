// Decides what must change so that the cluster reaches its desired state. The scheduler leader asks
// after each change of the view, and the planner reconciles only the applications concerned.
//
// That is safe because the planner knows every input of an application's decision: its own records,
// its tasks with their hosts and volumes, the time that its controllers asked for, and, if it asked
// Placement for a host, what other applications use.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"
#include "cluster/schedule/action.h"
#include "cluster/schedule/addresses.h"
#include "cluster/schedule/placement.h"
#include "cluster/schedule/release_plan.h"

namespace keelson::schedule {

// Used by one thread at a time.
class Planner {
 public:
  // `view` outlives the planner, and may be assigned a completely different content.
  explicit Planner(const model::ClusterView& view) : view_(view), placement_(view) {}

  // Returns the same as a new planner would, whatever became of earlier decisions. Once it has
  // `enough` actions, it leaves the other applications to Continue() or to the next decision.
  Decision Decide(model::Millis now, size_t enough = SIZE_MAX);

  // Continues the last decision with other applications while its first actions are being written.
  // Has no actions if no application is left, or if a host has changed in the meantime.
  Decision Continue(model::Millis now, size_t enough);

 private:
  // Marks the applications that the view's changes concern. Returns whether no host has changed.
  bool ReadChanges();
  // Marks the applications that changed volumes concern, and returns the writes of their records.
  std::vector<Action> DecideVolumes();
  // The most important first, and large containers before small ones, which also fit later.
  std::vector<model::AppId> InOrder(const std::set<model::AppId>& apps);
  Decision DecideSome(model::Millis now, size_t enough);
  std::vector<Action> DecideFor(const model::AppId& app, model::Millis now);

  const model::ClusterView& view_;
  Placement placement_;
  PlanCache plans_;
  model::ChangeLog::Mark mark_;
  bool has_owners_ = false;  // Whether the view had an OwnershipState at the last decision.
  std::set<model::AppId> due_;
  std::set<std::string> due_volumes_;
  std::map<model::AppId, model::Millis> run_again_at_;
  std::vector<model::AppId> order_;  // Applications left in this decision, the next one last.
  std::set<std::string> keys_;       // Keys that this decision changes.
  ClaimedAddresses addresses_;
  // Applications that asked for hosts, with Placement's version at that time.
  std::map<model::AppId, uint64_t> asked_;
  std::map<model::AppId, double> sizes_;  // The reservation of each one's largest container.
};

// The decision of a new planner.
inline Decision Schedule(const model::ClusterView& view, model::Millis now) {
  return Planner(view).Decide(now);
}

}  // namespace keelson::schedule
