// Sorts the tasks of an application into the slots that its release and desired state ask for. The
// controllers read this table and do not change it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/schedule/app_task.h"
#include "cluster/schedule/placement.h"
#include "cluster/schedule/release_plan.h"

namespace keelson::schedule {

struct SlotTask : AppTask {
  // The container is what the release asks for. Any other one is to be replaced.
  bool current = false;
  // Its copy of a volume was given up for one on another host. It must not run any longer.
  bool abandoned = false;
  bool misplaced = false;  // The placement of the release excludes its host: see misplaced.h.
};

struct Slot {
  int64_t number = model::SlotId::kGlobal;
  std::optional<std::string> host = {};  // Of a global service.
  std::vector<SlotTask> tasks = {};
};

// The hashes of a service's current containers, with the count of forced recreations.
struct Hashes {
  std::string document = {};
  std::optional<std::string> container = {};

  // An allocation without a container hash is compared as release 8a4b631 did.
  bool Match(const model::Allocation& allocation) const;
};

Hashes HashesOf(const ServicePlan& plan, const model::DesiredState& desired);

struct ServiceSlots {
  const ServicePlan* plan = nullptr;
  Hashes hashes = {};
  bool stopped = false;
  bool stop_first = false;        // As the spec demands, or because the image declares a volume.
  model::UpdateSpec update = {};  // `update_config`, or `rollback_config` during a rollback.
  // These three are set only until the rollout has ended.
  bool unchanged = false;    // See IsUnchangedByRollout.
  bool guards_data = false;  // It writes to data that must last, and does not ask for a rollback.
  bool awaits_overdue = false;  // A rollback would stop a container that may be migrating the data.
  std::vector<Slot> slots = {};
  // The slots with a current task in that state. Only completed ones count on a lost host.
  size_t running = 0;
  size_t ready = 0;
  size_t complete = 0;
  size_t failed = 0;
  std::optional<std::string> failure = {};  // The first one: "web on h1: ended with 1".
  // Of a one-off: a direct or indirect dependency that is about to start on a removed volume.
  std::optional<std::string> empty_dependency = {};

  const Service& service() const { return plan->service; }
  // Whether all slots are in the state for which a dependent service waits.
  bool Meets(model::Dependency::Condition condition) const;
};

struct SlotTable {
  std::map<std::string, ServiceSlots> services = {};
  std::vector<const AppTask*> surplus = {};   // Of slots that no longer exist.
  std::vector<const AppTask*> unlisted = {};  // Of neither a service nor a job.
};

// `plan` and `tasks` outlive the result. `placement` chooses the hosts of global services.
// REQUIRES: `view` has a desired state.
SlotTable SortIntoSlots(const model::AppId& app, const model::AppView& view,
                        const ReleasePlan& plan, const model::RolloutStatus& rollout,
                        const std::vector<AppTask>& tasks, Placement& placement);

// "web on h1: ended with 1"
std::string FailureOf(const AppTask& task);

// Returns the service, followed by those that it depends on, directly or through others.
std::vector<const ServiceSlots*> WithAllDependencies(const ServiceSlots& service,
                                                     const SlotTable& table);

}  // namespace keelson::schedule
