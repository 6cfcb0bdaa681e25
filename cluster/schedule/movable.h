// Containers that may change their host without a loss, and those that wait for one.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"
#include "cluster/schedule/service.h"

namespace keelson::schedule {

struct Movable {
  model::AppId app = {};
  int64_t slot = 0;
  std::optional<std::string> host = {};
  Service service = {};  // as the application wants it now
};

// The services of `app`, by name, whose containers keep nothing on their host, need not be beside
// others, and are not one for each host. `app` outlives them.
std::map<std::string, Service> FreeServices(const model::AppView& app);

// In the order of hosts. `view` outlives them.
std::vector<Movable> MovableOf(const model::ClusterView& view);

// Containers that have no host and reserve room, whatever they wait for.
std::vector<Movable> WaitingOf(const model::ClusterView& view);

}  // namespace keelson::schedule
