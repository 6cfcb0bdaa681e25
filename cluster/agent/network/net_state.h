// Derives the state that this host's network process needs from the cluster's view.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/model/cluster_view.h"
#include "cluster/model/registry_records.h"
#include "cluster/net/network_state.h"

namespace keelson::agent {

using TaskStatuses = std::map<model::AllocationId, model::TaskStatus>;

struct NetOptions {
  std::string range = "10.210.0.0/16";
  std::vector<std::string> nameservers = {};
  std::vector<model::Guest> guests = {};  // of this host; they may be newer than those in the view
};

// `local` are the statuses of this host's containers, which may be newer than those in the view.
// Other hosts without a subnet or an IPv4 address are left out. NotFound while this host has no
// subnet in the view; InvalidArgument if its address or the range is not IPv4.
absl::StatusOr<net::NetworkState> NetworkStateOf(const model::ClusterView& view,
                                                 const std::string& host, const NetOptions& options,
                                                 const TaskStatuses& local = {});

// The two halves of NetworkStateOf. Only the first one reads all hosts.
absl::StatusOr<net::NetworkState> StateOfHosts(const model::ClusterView& view,
                                               const std::string& host, const NetOptions& options);
void AddContainers(const model::ClusterView& view, const NetOptions& options,
                   const TaskStatuses& local, net::NetworkState& state);

}  // namespace keelson::agent
