// Who calls this host: nobody whose key the cluster has revoked.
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
  // Asked for each call before it begins.
  absl::Status Admit(const client::HostCaller& caller);

  // `keys`: all that are revoked, as HostCaller::key. Ends the visits of theirs.
  void Refuse(std::set<std::string> keys);

  // So many calls were there.
  int64_t count() const;

  // A call that may last, for as long as it does.
  class Visit {
   public:
    // Both outlive it.
    Visit(Callers& callers, grpc::ServerContext& context);
    ~Visit();
    Visit(const Visit&) = delete;
    Visit& operator=(const Visit&) = delete;

   private:
    Callers& callers_;
    grpc::ServerContext& context_;
  };

 private:
  mutable std::mutex mutex_;  // guards what follows
  std::set<std::string> refused_;
  std::map<grpc::ServerContext*, std::string> visits_;  // with the callers' keys
  int64_t count_ = 0;
};

}  // namespace keelson::api
