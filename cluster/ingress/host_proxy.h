// Keeps this host's HAProxy in line with the routes, and reports the result.
#pragma once

#include <atomic>
#include <optional>
#include <string>

#include "cluster/agent/host.h"
#include "cluster/ingress/access_collector.h"
#include "cluster/ingress/host_plan.h"
#include "cluster/ingress/port_probe.h"

namespace keelson::ingress {

// Loop thread only, except for HasApplied and access_log. It lives as long as the loop runs
// anything.
class HostProxy {
 public:
  struct Options {
    std::string host = {};
    std::string data_directory = {};
    std::string run_directory = {};
    agent::AgentLog log = {};
  };
  HostProxy(const client::Client& client, agent::Host& host, Options options);

  // Serves the saved plan until the view is complete.
  void Start();
  void OnViewChanged();

  // Whether the proxy has been given the store's state at that revision.
  bool HasApplied(int64_t store_revision) const { return applied_ >= store_revision; }
  const AccessLog& access_log() const { return requests_.access_log(); }

 private:
  agent::Background ApplyUntilCurrent();
  agent::Background RepeatForever();
  void Report(const HostPlan& plan, int64_t revision,
              const absl::StatusOr<haproxy::Traffic>& result);

  const client::Client& client_;
  const client::EventLoop loop_;
  agent::Host& host_;
  const Options options_;
  AccessCollector requests_;
  PortProbe ports_;         // The worker's.
  haproxy::Memory memory_;  // The worker's while it applies a plan.
  engine::Workers worker_;
  std::optional<HostPlan> plan_;  // The last one that was applied.
  bool applying_ = false;
  bool changed_ = false;  // The view, since the plan was made.
  bool repeats_ = false;  // An equal plan is applied, too.
  std::atomic<int64_t> applied_ = 0;
  haproxy::Traffic traffic_;
  model::IngressReport report_;
  agent::Scope scope_;
};

// Stops the proxy, and deletes its files. Blocks.
absl::Status RemoveProxy(const HostProxy::Options& options);

}  // namespace keelson::ingress
