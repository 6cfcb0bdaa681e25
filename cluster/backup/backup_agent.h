// Assembles the parts of this folder for one agent.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "cluster/agent/host.h"

namespace keelson::backup {

// Loop thread only, after its construction. It lives as long as the loop runs anything.
class BackupAgent {
 public:
  struct Options {
    std::string host = {};
    std::string data_directory = {};
    std::function<model::Millis()> now = {};
    agent::AgentLog log = {};
  };

  // The references outlive it.
  BackupAgent(const client::Client& client, const engine::Docker& docker, agent::Host& host,
              const Options& options);
  ~BackupAgent();

  // Call it before Host::Start.
  void Start();
  // Empty unless this host is the scheduler leader.
  std::string Metrics() const;

 private:
  struct Parts;

  agent::Background Reconcile();
  agent::Background CheckPrograms();
  agent::Background OfferBoundRestores();

  const client::EventLoop loop_;
  agent::Host& host_;
  const Options options_;
  const std::unique_ptr<Parts> parts_;
  agent::Scope scope_;
};

}  // namespace keelson::backup
