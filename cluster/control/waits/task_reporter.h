// Reports the changes of an application's tasks as progress, each change once.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "cluster/control/context.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

class TaskReporter {
 public:
  TaskReporter(const Context& context, AppId app) : context_(context), app_(std::move(app)) {}

  // Reports HostTrouble, TaskChanged and ServiceWaiting for what differs from the previous views.
  // Tasks that are ready or complete in the first view are not reported.
  void Report(const model::ClusterView& view);

 private:
  using TaskKey = std::pair<SlotId, std::string>;  // slot and host

  void ReportHosts(const model::ClusterView& view);
  void ReportTasks(const model::ClusterView& view);
  void ReportWaiting(const model::ClusterView& view);

  const Context& context_;
  const AppId app_;
  std::map<TaskKey, TaskChanged> tasks_;
  std::map<std::string, std::string> reasons_;              // by service
  std::set<std::pair<std::string, std::string>> troubles_;  // hosts and messages
  bool is_first_view_ = true;
};

}  // namespace keelson::control
