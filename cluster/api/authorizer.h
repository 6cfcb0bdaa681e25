// Decides which calls a caller may make. Admins may make all calls, users those that their roles
// permit, and hosts those that agents need of each other.
#pragma once

#include <grpcpp/server_context.h>

#include <functional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "cluster/engine/container.h"
#include "cluster/engine/docker.h"

namespace keelson::api {

// The levels that `kvctl role grant-app` grants for an application.
enum class AppPermission {
  kLook,
  kExec,    // run processes, read and write files
  kDeploy,  // with an empty application name: deploy at least one application
};

// Returns OK if a user of the store has the permission. Runs on any thread, and may block.
using PermissionCheck = std::function<absl::Status(const std::string& user, const std::string& app,
                                                   AppPermission permission)>;

// Any thread. Each function returns OK, or the error with which the call is to fail.
class Authorizer {
 public:
  // `docker` outlives it; the engine's labels say which application owns a container or a volume.
  // If `check` is null, users have no permissions.
  Authorizer(const engine::Docker& docker, PermissionCheck check)
      : docker_(docker), check_(std::move(check)) {}

  grpc::Status ForContainer(const grpc::ServerContext& context, const std::string& container,
                            AppPermission permission) const;
  grpc::Status ForVolume(const grpc::ServerContext& context, const std::string& volume,
                         AppPermission permission) const;
  grpc::Status ForApplication(const grpc::ServerContext& context, const std::string& app,
                              AppPermission permission) const;
  // Images belong to no single application.
  grpc::Status ForImages(const grpc::ServerContext& context) const {
    return ForApplication(context, "", AppPermission::kDeploy);
  }
  // Admits other hosts, and admins.
  static grpc::Status ForPeers(const grpc::ServerContext& context);

 private:
  template <typename Object>
  grpc::Status ForObject(const grpc::ServerContext& context,
                         const engine::Operation<Object>& inspect, AppPermission permission) const;

  const engine::Docker& docker_;
  const PermissionCheck check_;
};

}  // namespace keelson::api
