// Serves proto/agents/host.proto to kvctl and to other agents. authorizer.h says who may call what.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "client/keelson/options.h"
#include "cluster/api/authorizer.h"
#include "cluster/api/callers.h"
#include "cluster/api/data_handler.h"
#include "cluster/api/discovery_calls.h"
#include "cluster/api/image_handler.h"
#include "cluster/api/kept_log_handler.h"
#include "cluster/api/move_calls.h"
#include "cluster/api/relay_service.h"
#include "cluster/api/trash_calls.h"
#include "cluster/api/usage_handler.h"
#include "cluster/drivers/engine/docker.h"
#include "cluster/model/port_claim.h"

namespace keelson::api {

struct HostServerOptions {
  std::string address = {};  // "0.0.0.0:7600"
  client::TlsOptions tls = {};
  // Whether this host's network has applied the store's state at `revision`. Any thread.
  std::function<bool(int64_t revision)> network_has = {};
  // The published ports on which the host listens. Any thread.
  std::function<std::set<model::ClusterPort>()> open_ports = {};
  PermissionCheck check_permission = {};
  VolumeOwnerLookup find_volume_owner = {};
  std::string data_directory = {};  // the parent of the applications' data directories
  DataHandler data = {};
  ImageHandler images = {};
  KeptLogHandler kept_logs = {};
  TrashHandler trash = {};
  TreeLookup find_moved_tree = {};
  AgentLookup find_agent = {};
  DiscoveryHandler discovery = {};
  UsageHandler usage = {};
};

class HostServer {
 public:
  // `docker` outlives it. The error names the address.
  static absl::StatusOr<std::unique_ptr<HostServer>> Start(const HostServerOptions& options,
                                                           const engine::Docker& docker);
  ~HostServer();

  // The revoked callers, and the number of calls.
  Callers& callers();

 private:
  class Impl;
  explicit HostServer(std::unique_ptr<Impl> impl);
  const std::unique_ptr<Impl> impl_;
};

}  // namespace keelson::api
