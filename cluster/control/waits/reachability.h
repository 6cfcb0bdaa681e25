// Decides when the wait for a change ends once its containers run. Clients may still be unable to
// reach them, but such a fault gets a few seconds to pass.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "cluster/control/application_store.h"
#include "cluster/control/context.h"
#include "cluster/model/task_health.h"

namespace keelson::control {

class ReachabilityWait {
 public:
  enum class State { kReachable, kUndecided, kUnreachable };

  // Without `services`, all services count. `context` outlives it.
  ReachabilityWait(const Context& context, const Rollout& rollout,
                   std::optional<std::set<std::string>> services = std::nullopt)
      : context_(context),
        app_(rollout.app),
        deadline_(rollout.deadline),
        services_(std::move(services)) {}

  // The store shows a failure to open a port only after a delay, so this also asks the hosts.
  // `view` and this object outlive the future.
  Future<State> Check(const model::ClusterView& view);
  // REQUIRES: the last check has returned kUnreachable.
  const std::string& problem() const { return problem_; }

 private:
  using Ports = std::set<model::ClusterPort>;

  // Waits until the hosts send traffic to the containers, and warns of those that are late.
  Future<Done> AwaitNetworks(const model::ClusterView& view, int64_t revision);
  // Asks each of `hosts` once, and removes those that are not late.
  Future<Done> KeepLateHosts(const model::ClusterView& view, int64_t revision,
                             std::set<std::string>* hosts);
  // Asks the hosts that have yet to confirm one of `ports`.
  Future<Done> AskHosts(const model::ClusterView& view, const Ports& ports);
  // Describes a port that a host should have opened, according to its own response.
  std::optional<std::string> FindClosedPort(const model::ClusterView& view,
                                            const Ports& ports) const;
  // Whether another program holds one of `ports` on a host that has not responded.
  bool MayFailToOpen(const model::ClusterView& view, const Ports& ports) const;

  const Context& context_;
  const AppId app_;
  const std::optional<model::Millis> deadline_;
  const std::optional<std::set<std::string>> services_;
  std::optional<client::EventLoop::Instant> first_check_;
  std::map<std::string, Ports> open_ports_;  // by host
  std::set<std::string> silent_hosts_;       // unreachable from here, or too old to respond
  std::string problem_;
};

}  // namespace keelson::control
