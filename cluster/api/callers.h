// Counts the calls to this host, and refuses callers whose keys the cluster has revoked.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <string>

#include "absl/status/status.h"

namespace grpc {
class ServerContext;
}  // namespace grpc

namespace keelson::client {
struct HostCaller;
}  // namespace keelson::client

namespace keelson::api {

// Any thread.
class Callers {
 public:
  // Runs before each call.
  absl::Status Admit(const client::HostCaller& caller);

  // Replaces the revoked keys (HostCaller::key), and cancels the active calls of their owners.
  void Refuse(std::set<std::string> keys);

  // The number of calls so far.
  int64_t count() const;

  // Registers a long call for its duration, so that a revocation can cancel it.
  class ActiveCall {
   public:
    // Both outlive it.
    ActiveCall(Callers& callers, grpc::ServerContext& context);
    ~ActiveCall();
    ActiveCall(const ActiveCall&) = delete;
    ActiveCall& operator=(const ActiveCall&) = delete;

   private:
    Callers& callers_;
    grpc::ServerContext& context_;
  };

 private:
  mutable std::mutex mutex_;  // guards what follows
  std::set<std::string> refused_;
  std::map<grpc::ServerContext*, std::string> active_;  // with the callers' keys
  int64_t count_ = 0;
};

}  // namespace keelson::api
