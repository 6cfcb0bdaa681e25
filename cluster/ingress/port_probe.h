// Finds the routes whose port the containers of this host have not opened.
#pragma once

#include <set>
#include <string>

#include "cluster/ingress/host_plan.h"

namespace keelson::ingress {

class PortProbe {
 public:
  // Blocks. A server that has accepted a connection once is asked again only if its route has a
  // new container here, since some servers log a connection without a request.
  std::set<std::string> RefusedRoutes(const HostPlan& plan);

 private:
  std::set<std::string> listening_;  // By Server::name().
  std::set<std::string> probe_ids_;  // Of the last plan.
};

}  // namespace keelson::ingress
