// Connects the host's data directories to its containers, to other agents and to the server.
#pragma once

#include <string>

#include "cluster/agent/host.h"
#include "cluster/api/data_handler.h"
#include "cluster/kvagent/peer_agents.h"

namespace keelson::agent {

// Loop thread only. It lives as long as the process.
class DataAgent {
 public:
  struct Parts {  // the references outlive it
    client::EventLoop loop;
    engine::Workers& workers;
    Host& host;
    PeerAgents& peers;
  };

  DataAgent(const Parts& parts, const std::string& directory) : parts_(parts), store_(directory) {}

  void Start() { scope_.Spawn(Sweep()); }

  // As StartSteps::Services::deliver_content. Files that this host lacks come from other hosts.
  client::Future<Done> Deliver(const model::Allocation& allocation, const model::MountSpec& mount);

  // Any thread.
  api::DataHandler Handler();

 private:
  using Task = std::function<client::Future<Done>()>;

  // Runs `task` on the loop, and blocks until it has ended.
  absl::Status Await(Task task);
  Background Run(Task task, client::Promise<Done> result);
  Background Sweep();

  const Parts parts_;
  content::Store store_;
  Scope scope_;
};

}  // namespace keelson::agent
