// The interface through which use cases reach the trash of a host. The rules of seams.h apply, and
// cluster/api/trash_calls.h describes the calls.
#pragma once

#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/deleted_volume.h"

namespace keelson::control {

class TrashAccess {
 public:
  virtual ~TrashAccess() = default;

  // Yields whether the trash has received data.
  virtual Future<bool> Remove(api::HostAddress host, std::string name, Disposal disposal) = 0;
  // Fails soon if the agent is unreachable.
  virtual Future<std::vector<model::DeletedVolume>> List(api::HostAddress host,
                                                         absl::Duration timeout) = 0;
  virtual Future<Done> Undelete(api::HostAddress host, std::string id) = 0;
  virtual Future<Done> Purge(api::HostAddress host, std::string id) = 0;
};

}  // namespace keelson::control
