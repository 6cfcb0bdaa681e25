#include "cluster/api/authorizer.h"

#include "absl/strings/str_cat.h"
#include "client/keelson/host_credentials.h"
#include "cluster/api/call_status.h"
#include "cluster/engine/container_api.h"
#include "cluster/engine/volume_api.h"

namespace keelson::api {
namespace {

client::HostCaller CallerIn(const grpc::ServerContext& context) {
  return client::CallerOf(*context.auth_context());
}

grpc::Status Denied(const client::HostCaller& caller, absl::string_view permitted) {
  return grpc::Status(
      grpc::StatusCode::PERMISSION_DENIED,
      absl::StrCat("only ", permitted, " may do this; ",
                   caller.role.empty() ? "the caller is a member of the store"
                                       : absl::StrCat(caller.name, " is a ", caller.role)));
}

}  // namespace

grpc::Status Authorizer::ForApplication(const grpc::ServerContext& context, const std::string& app,
                                        AppPermission permission) const {
  const client::HostCaller caller = CallerIn(context);
  if (caller.role == "admin") return grpc::Status::OK;
  if (caller.role == "user" && check_) return ToGrpc(check_(caller.name, app, permission));
  return Denied(caller, "an admin of the cluster, or a user with the permission,");
}

template <typename Object>
grpc::Status Authorizer::ForObject(const grpc::ServerContext& context,
                                   const engine::Operation<Object>& inspect,
                                   AppPermission permission) const {
  const client::HostCaller caller = CallerIn(context);
  if (caller.role != "user") return ForApplication(context, "", permission);
  const auto object = docker_.Run(inspect);
  if (!object.ok()) return ToGrpc(object.status());
  const auto app = object->labels.find(engine::kProjectLabel);
  if (app == object->labels.end() || app->second.empty()) {
    return Denied(caller, "an admin of the cluster");
  }
  return ForApplication(context, app->second, permission);
}

grpc::Status Authorizer::ForContainer(const grpc::ServerContext& context,
                                      const std::string& container,
                                      AppPermission permission) const {
  return ForObject(context, engine::InspectContainer(container), permission);
}

grpc::Status Authorizer::ForVolume(const grpc::ServerContext& context, const std::string& volume,
                                   AppPermission permission) const {
  return ForObject(context, engine::InspectVolume(volume), permission);
}

grpc::Status Authorizer::ForPeers(const grpc::ServerContext& context) {
  const client::HostCaller caller = CallerIn(context);
  if (caller.role == "host" || caller.role == "manager" || caller.role == "admin") {
    return grpc::Status::OK;
  }
  return Denied(caller, "hosts and admins of the cluster");
}

}  // namespace keelson::api
