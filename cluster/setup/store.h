// The user's connection to a store whose members change.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/keelson/client.h"
#include "cluster/model/cluster_view.h"
#include "cluster/setup/fleet.h"

namespace keelson::setup {

// What every use case of this folder is given.
struct Context {
  std::string identity = {};  // The directory with the user's certificate.
  SshOptions ssh = {};
  absl::Duration timeout = {};  // Of each wait for a member, a host or an application.
  Progress progress = {};
  // Saves the members' client URLs in the user's profile.
  std::function<absl::Status(const std::vector<std::string>&)> save_endpoints = {};
  // Connects through SSH to these machines, and saves them for the identity. None means directly.
  std::function<absl::Status(const std::string& identity, const std::vector<std::string>& machines,
                             const std::vector<std::string>& leaving)>
      use_route = {};

  absl::Status Wait(const std::function<absl::Status()>& check) const {
    return WaitFor(timeout, progress, check);
  }
};

using Store = std::unique_ptr<client::Client>;

absl::StatusOr<Store> OpenStore(const Context& context, const std::vector<std::string>& endpoints);

// Unlike control::ReadCluster, it fails without a quorum.
absl::StatusOr<model::ClusterView> ReadCurrentView(const client::Client& client);

// Fails with the cause unless the member serves a linearizable read.
absl::Status CheckMember(const client::Client& client, const client::Member& member);

// Fails with the cause unless the host is live, has probed itself, and reports no fault.
// Blocked DNS, and a published port that another program holds, do not count.
absl::Status CheckHost(const model::ClusterView& view, const std::string& name);

// Adds the last message of a program to the error of a wait.
absl::Status WithLog(const absl::Status& status, const Machine& machine, const std::string& unit);

}  // namespace keelson::setup
