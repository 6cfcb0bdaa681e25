// Finds the routes whose port the containers of this host have not opened.
#pragma once

#include <set>
#include <string>

#include "cluster/ingress/host_plan.h"

namespace keelson::ingress {

class PortProbe {
 public:
  // Blocks. A server that has accepted a connection once is not asked again, since some servers
  // log a connection without a request.
  //
  // A starting server that refuses is listed as "ROUTE ADDRESS". That entry counts once the server
  // is ready, so that `up` cannot end before the next probe.
  std::set<std::string> RefusedRoutes(const HostPlan& plan);

 private:
  std::set<std::string> listening_;  // By Server::name().
};

}  // namespace keelson::ingress
