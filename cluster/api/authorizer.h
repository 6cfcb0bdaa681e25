// Decides which calls a caller may make. Admins may make all calls, users those that their roles
// permit, and hosts those that agents need of each other.
#pragma once

#include <grpcpp/server_context.h>

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "cluster/drivers/engine/container.h"
#include "cluster/drivers/engine/docker.h"
#include "cluster/model/volume.h"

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

// Returns the record that names the owner of a volume, if the cluster has one. Any thread.
using VolumeOwnerLookup = std::function<std::optional<model::Volume>(const std::string& name)>;

// Any thread. Each function returns OK, or the error with which the call is to fail.
class Authorizer {
 public:
  // `docker` outlives it; the engine's labels say which application owns a container or a volume.
  // If `check` is null, users have no permissions.
  Authorizer(const engine::Docker& docker, PermissionCheck check, VolumeOwnerLookup find_owner)
      : docker_(docker), check_(std::move(check)), find_owner_(std::move(find_owner)) {}

  grpc::Status ForApplication(const grpc::ServerContext& context, const std::string& app,
                              AppPermission permission) const;
  grpc::Status ForContainer(const grpc::ServerContext& context, const std::string& container,
                            AppPermission permission) const;
  // The record decides for data that the engine does not have, such as a directory of a project.
  // A user gets NOT_FOUND if neither the engine nor a record knows the volume.
  grpc::Status ForVolume(const grpc::ServerContext& context, const std::string& volume,
                         AppPermission permission) const;
  // For calls that fill a volume for `app`. If the volume exists, the caller must also be able to
  // deploy its owner: a name such as shop_eu_rows may belong to shop or to shop_eu.
  grpc::Status ForVolumeOf(const grpc::ServerContext& context, const std::string& app,
                           const std::string& volume) const;
  // Images belong to no single application.
  grpc::Status ForImages(const grpc::ServerContext& context) const {
    return Check(context, "", AppPermission::kDeploy);
  }
  // Admits other hosts, and admins.
  static grpc::Status ForPeers(const grpc::ServerContext& context);
  static grpc::Status ForAdmins(const grpc::ServerContext& context);

 private:
  grpc::Status Check(const grpc::ServerContext& context, const std::string& app,
                     AppPermission permission) const;
  template <typename Object>
  grpc::Status ForObject(const grpc::ServerContext& context,
                         const engine::Operation<Object>& inspect, AppPermission permission) const;

  const engine::Docker& docker_;
  const PermissionCheck check_;
  const VolumeOwnerLookup find_owner_;
};

}  // namespace keelson::api
