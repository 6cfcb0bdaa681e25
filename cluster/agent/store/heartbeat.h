// Keeps the lease by which the cluster knows that this host is alive.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "client/keelson/client.h"
#include "cluster/agent/background.h"
#include "cluster/agent/store/publisher.h"

namespace keelson::agent {

// Loop thread only.
class Heartbeat {
 public:
  static constexpr int64_t kTtlSeconds = 10;

  enum class Liveness { kAlive, kLeaseLost };

  // `changed` runs whenever a lease is granted or lost. `client` and `publisher` outlive it.
  Heartbeat(const client::Client& client, Publisher& publisher, std::string host,
            std::function<void(Liveness)> changed);

  void Start() { scope_.Spawn(KeepLease()); }

  bool has_lease() const { return keeper_ != nullptr; }
  client::EventLoop::Instant last_renewal() const { return last_renewal_; }

 private:
  Background KeepLease();
  Background ReplaceFormerLease(int64_t lease);

  const client::Client& client_;
  const client::EventLoop loop_;
  Publisher& publisher_;
  const std::string host_;
  const std::function<void(Liveness)> changed_;
  std::unique_ptr<client::LeaseKeeper> keeper_;
  client::EventLoop::Instant last_renewal_;
  Scope scope_;
};

}  // namespace keelson::agent
