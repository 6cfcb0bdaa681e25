// Adds machines to a cluster, and removes them. Every function blocks, and can be repeated.
#pragma once

#include <string>
#include <vector>

#include "cluster/setup/checks.h"
#include "cluster/setup/packages.h"
#include "cluster/setup/store.h"

namespace keelson::setup {

struct JoinRequest {
  std::vector<Destination> destinations = {};
  Packages packages = {};
  JoinSettings settings = {};
  bool dry_run = false;  // Ends after the checks.
};

struct Node {
  std::string name = {};
  std::string address = {};
  std::string ssh = {};
  bool member = false;
};
// The machines that the cluster has afterwards.
using Nodes = std::vector<Node>;

absl::StatusOr<Nodes> AddNodes(const Context& context, const client::Client& client,
                               const JoinRequest& request);

// `remove_host` deletes the host's records and revokes its certificate. It runs once the agent has
// stopped.
absl::StatusOr<Nodes> RemoveNode(const Context& context, const client::Client& client,
                                 const std::string& name,
                                 const std::function<absl::Status()>& remove_host);

// Chooses the members among the connected machines, and updates the agents and the profile.
absl::StatusOr<Nodes> ReconcileNodes(const Context& context, const client::Client& client,
                                     Fleet& fleet);

// The two parts of AddNodes that Init shares. REQUIRES: Preflight has passed.
absl::Status InstallNamed(const Context& context, Fleet& fleet, const Packages& packages);
absl::StatusOr<Nodes> JoinNamed(const Context& context, const client::Client& client, Fleet& fleet,
                                const JoinRequest& request);

// Writes the machine's place to its disk.
absl::Status Enrol(const Machine& machine);

}  // namespace keelson::setup
