// What follows from a release alone. A release never changes, so the planner computes this once.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/model/app_records.h"
#include "cluster/schedule/service.h"
#include "cluster/schedule/together.h"

namespace keelson::schedule {

// The content of a new allocation of one service.
struct ServicePlan {
  Service service = {};
  model::NetworkSpecs networks = {};
  model::VolumeSpecs volumes = {};
  std::string document_hash = {};
  // Absent for services that share a namespace or volumes with another one. They must be replaced
  // together, so they all go by the hash that every allocation has.
  std::optional<std::string> container_hash = {};
  // The end of the document hash. It changes with the services whose namespaces this one uses.
  std::string owners_suffix = {};
  // The services that only read a host path to which this one writes.
  std::vector<std::string> path_readers = {};
};

struct ReleasePlan {
  int64_t number = 0;
  std::map<std::string, ServicePlan> services = {};
  // Set if all containers must run on one host: the sum of their needs.
  std::optional<Service> whole = {};
  Affinity affinity = {};
};

ReleasePlan MakePlan(const model::Release& release);

// Keeps the plan of each application's active release.
class PlanCache {
 public:
  // The result is valid until the next call for `app`.
  const ReleasePlan& PlanOf(const model::AppId& app, const model::Release& release);
  void Forget(const model::AppId& app) { entries_.erase(app); }

 private:
  struct Entry {
    model::Origin source = {};  // Identifies the record, whose number can be used again.
    ReleasePlan plan = {};
  };
  std::map<model::AppId, Entry> entries_;
};

}  // namespace keelson::schedule
