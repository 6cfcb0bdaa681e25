// Writes routes, canaries and certificates while this agent is the scheduler leader.
#pragma once

#include <map>
#include <set>
#include <string>

#include "cluster/agent/leader/duty.h"
#include "cluster/drivers/engine/workers.h"
#include "cluster/ingress/order.h"
#include "cluster/ingress/renewals.h"

namespace keelson::ingress {

// Loop thread only. It lives as long as the loop runs anything.
class Leader {
 public:
  explicit Leader(agent::LeaderContext context)
      : context_(std::move(context)),
        workers_(client::EventLoop(context_.client), kMaxAttempts + 2) {}

  void Start() {
    scope_.Spawn(
        RunDuty(context_, absl::Milliseconds(300), std::bind_front(&Leader::Reconcile, this)));
  }

 private:
  static constexpr int kMaxAttempts = 4;

  agent::Background Reconcile(const agent::Leadership& leader);
  client::Future<client::Done> WriteRoutes(agent::Leadership leader);
  agent::Background RunAttempt(std::string name, agent::Leadership leader);
  agent::Background AskForAdvice(agent::Leadership leader);
  client::Future<model::Issuer> FindIssuer(std::string name, agent::Leadership leader);
  Attempt AttemptFor(const std::string& name, const agent::Leadership& leader) const;

  const agent::LeaderContext context_;
  engine::Workers workers_;  // Its own, because an order takes long.
  std::set<std::string> attempts_;
  TriedCredentials tried_;  // Only for attempts that are under way or have failed.
  bool is_asking_ = false;
  std::map<std::string, model::Millis> next_advice_;  // When to ask the CA about a name again.
  agent::Scope scope_;
};

}  // namespace keelson::ingress
