// Writes routes, canaries and certificates while this agent is the scheduler leader.
#pragma once

#include <set>
#include <string>

#include "cluster/agent/leader/leader_context.h"
#include "cluster/ingress/order.h"

namespace keelson::ingress {

// Loop thread only. It lives as long as the loop runs anything.
class Leader {
 public:
  explicit Leader(agent::LeaderContext context)
      : context_(std::move(context)),
        workers_(client::EventLoop(context_.client), kMaxAttempts + 1) {}

  void Start() { scope_.Spawn(Run()); }

 private:
  static constexpr int kMaxAttempts = 4;

  agent::Background Run();
  client::Future<client::Done> WriteRoutes(int64_t fence);
  agent::Background RunAttempt(std::string name, int64_t fence);
  client::Future<model::Issuer> FindIssuer(std::string name, int64_t fence);
  Attempt AttemptFor(const std::string& name, int64_t fence) const;

  const agent::LeaderContext context_;
  engine::Workers workers_;  // Its own, because an order takes long.
  std::set<std::string> attempts_;
  agent::Scope scope_;
};

}  // namespace keelson::ingress
