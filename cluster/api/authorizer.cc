#include "cluster/api/authorizer.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/keelson/host_credentials.h"
#include "cluster/api/call_status.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/volume_api.h"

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

// The name becomes a part of a URL, where other characters would select another object.
bool IsEngineName(const std::string& name) {
  return !name.empty() && absl::ascii_isalnum(name.front()) && absl::c_all_of(name, [](char c) {
    return absl::ascii_isalnum(c) || c == '_' || c == '.' || c == '-';
  });
}

}  // namespace

grpc::Status Authorizer::ForApplication(const grpc::ServerContext& context, const std::string& app,
                                        AppPermission permission) const {
  if (model::AppId::Parse(app)) return Check(context, app, permission);
  return {grpc::StatusCode::INVALID_ARGUMENT, "the request must name an application"};
}

grpc::Status Authorizer::Check(const grpc::ServerContext& context, const std::string& app,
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
  if (caller.role != "user") return Check(context, "", permission);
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
  if (!IsEngineName(container))
    return {grpc::StatusCode::INVALID_ARGUMENT, "the request must name a container"};
  return ForObject(context, engine::InspectContainer(container), permission);
}

grpc::Status Authorizer::ForVolume(const grpc::ServerContext& context, const std::string& volume,
                                   AppPermission permission) const {
  if (CallerIn(context).role != "user") return Check(context, "", permission);
  // A host path is named "APP/SERVICE/NUMBER:PATH".
  if (const size_t slash = volume.find('/'); slash != std::string::npos)
    return ForApplication(context, volume.substr(0, slash), permission);
  const std::optional<model::Volume> record = find_owner_(volume);
  // The label names the application that has created this copy, which may be a guest.
  if (record && !record->removed) {
    grpc::Status status = ForApplication(context, record->owner.app().str(), permission);
    if (!status.ok()) return status;
  }
  const bool is_directory = record && record->kind == model::DataKind::kProjectDirectory;
  if (!is_directory && IsEngineName(volume)) {
    grpc::Status status = ForObject(context, engine::InspectVolume(volume), permission);
    if (status.error_code() != grpc::StatusCode::NOT_FOUND) return status;
  }
  if (record) return ForApplication(context, record->owner.app().str(), permission);
  return {grpc::StatusCode::NOT_FOUND, "the host has no volume " + volume};
}

grpc::Status Authorizer::ForVolumeOf(const grpc::ServerContext& context, const std::string& app,
                                     const std::string& volume) const {
  grpc::Status status = ForApplication(context, app, AppPermission::kDeploy);
  if (!status.ok()) return status;
  status = ForVolume(context, volume, AppPermission::kDeploy);
  return status.error_code() == grpc::StatusCode::NOT_FOUND ? grpc::Status::OK : status;
}

grpc::Status Authorizer::ForAdmins(const grpc::ServerContext& context) {
  const client::HostCaller caller = CallerIn(context);
  return caller.role == "admin" ? grpc::Status::OK : Denied(caller, "an admin of the cluster");
}

grpc::Status Authorizer::ForPeers(const grpc::ServerContext& context) {
  const client::HostCaller caller = CallerIn(context);
  if (caller.role == "host" || caller.role == "manager" || caller.role == "admin") {
    return grpc::Status::OK;
  }
  return Denied(caller, "hosts and admins of the cluster");
}

}  // namespace keelson::api
