// Finds the containers that a command means, and the agents of their hosts.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/api/host_client.h"
#include "cluster/model/cluster_view.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

struct RunningSeat {
  std::string id = {};    // of the allocation
  std::string name = {};  // "web 1", or "watch on h2" where each host has one
  std::string service = {};
  int64_t slot = 0;
  std::string container = {};  // its id in the engine
  api::HostAddress host = {};
  bool host_is_lost = false;
};

// Of `app`, and of `services` alone, unless that is empty. In the order of services and numbers.
std::vector<RunningSeat> SeatsOf(const model::ClusterView& view, const std::string& app,
                                 const std::vector<std::string>& services);

// A running one of `service` that can be asked: number `index`, or any for 0. NotFound says how to
// look.
absl::StatusOr<RunningSeat> FindSeat(const Invocation& invocation, const std::string& app,
                                     const std::string& service, int64_t index);

// How to speak to agents. FailedPrecondition: only who has logged in can.
absl::StatusOr<client::TlsOptions> TlsToHosts(const Invocation& invocation);

}  // namespace keelson::kvctl
