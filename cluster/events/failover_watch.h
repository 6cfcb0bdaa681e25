// Finds the services that could not start on the host of their second copy.
#pragma once

#include <map>
#include <string>

#include "cluster/model/cluster_view.h"

namespace keelson::events {

// A forecast runs the whole scheduler, so this examines one primary at a time, and remembers the
// results of the others.
class FailoverWatch {
 public:
  // Returns each such service with the reason.
  std::map<model::ServiceId, std::string> Update(const model::ClusterView& view, model::Millis now);

 private:
  struct Result {
    model::Millis at = 0;
    std::map<model::ServiceId, std::string> blocked = {};
  };
  std::map<std::string, Result> by_primary_;
};

}  // namespace keelson::events
