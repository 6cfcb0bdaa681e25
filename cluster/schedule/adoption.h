// The adoption controller. A store that was restored or reset does not know all running containers.
// Their hosts report them as orphans, and the controller gives them their allocations back. The
// users' intent is unknown, so nothing removes them until the desired state changes.
//
//   orphan --its host reports it--> adopted and held --up, scale, stop, ...--> settled
#pragma once

#include <deque>
#include <vector>

#include "cluster/model/cluster_view.h"
#include "cluster/schedule/action.h"
#include "cluster/schedule/app_task.h"

namespace keelson::schedule {

// The tasks of one application, including the orphans that are adopted now.
class AppTasks {
 public:
  // `cluster` outlives this object.
  AppTasks(const model::ClusterView& cluster, const model::AppId& app, const model::AppView& view);
  AppTasks(const AppTasks&) = delete;
  AppTasks& operator=(const AppTasks&) = delete;

  const std::vector<AppTask>& all() const { return tasks_; }

  // Writes the allocations of adopted orphans, and settles those that are no longer held.
  Decision Adopt() const;

 private:
  std::deque<model::Allocation> adopted_;
  std::vector<AppTask> tasks_;
};

}  // namespace keelson::schedule
