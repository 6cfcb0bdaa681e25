// The calls behind `kvctl backup --follow`. Requests and responses are the serialized messages of
// the service keelson.v1.Backup, which a backup stores without interpreting the entries.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "client/keelson/future.h"
#include "client/keelson/options.h"

namespace keelson::client {

namespace internal {
class Core;
}

// A cheap, thread-safe handle. Each call goes to the member at `endpoint`, once, and needs the role
// root. The status is Unimplemented for etcd and for versions of kvd without this service.
class BackupLog {
 public:
  // With Kv::core() of a client.
  explicit BackupLog(std::shared_ptr<internal::Core> core) : core_(std::move(core)) {}

  // Sends a ReadLogRequest and returns a ReadLogResponse.
  Future<std::string> ReadAsync(const std::string& endpoint, std::string request,
                                const CallOptions& call = {}) const;

  // Returns a StateHash. The member reads its whole state for it.
  Future<std::string> HashStateAsync(const std::string& endpoint,
                                     const CallOptions& call = {}) const;

 private:
  std::shared_ptr<internal::Core> core_;
};

}  // namespace keelson::client
