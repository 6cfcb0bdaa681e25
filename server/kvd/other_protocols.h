// ZooKeeper's protocol and etcd's v2 API, as far as the flags switch them on.
#pragma once

#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "server/api/audited_call.h"
#include "server/api/rights.h"
#include "server/call/http.h"
#include "server/kvd/flags.h"
#include "server/rpc/options.h"
#include "server/zookeeper/port.h"

namespace keelson::server {

class Passwords;

// Loop thread only. It outlives the front end.
struct OtherProtocols {
  // The references outlive it.
  struct World {
    Node& node;
    Passwords& passwords;
    std::function<absl::Status(const CallerCertificate*, Right)> admit;
    decltype(FrontEndOptions::on_trouble) on_trouble;
    AuditHook audit;
  };
  // The error names the flag.
  static absl::StatusOr<OtherProtocols> Open(const KvdFlags& flags, const World& world);

  // Each is null if it is off.
  std::unique_ptr<zookeeper::Port> zookeeper;
  std::unique_ptr<HttpEndpoints> v2;
};

}  // namespace keelson::server
