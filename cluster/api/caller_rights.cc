#include "cluster/api/caller_rights.h"

#include "absl/strings/str_cat.h"
#include "base/json_value.h"
#include "client/keelson/host_credentials.h"
#include "cluster/api/call_status.h"

namespace keelson::api {
namespace {

using client::HostCaller;

HostCaller CallerIn(const grpc::ServerContext& context) {
  return client::CallerOf(*context.auth_context());
}

grpc::Status Refused(const HostCaller& caller, absl::string_view who) {
  return grpc::Status(
      grpc::StatusCode::PERMISSION_DENIED,
      absl::StrCat("only ", who, " may do this; ",
                   caller.role.empty() ? "this is a member of the store"
                                       : absl::StrCat(caller.name, " is a ", caller.role)));
}

}  // namespace

grpc::Status CallerRights::ToApplication(const grpc::ServerContext& context, const std::string& app,
                                         AppRight right) const {
  const HostCaller caller = CallerIn(context);
  if (caller.role == "admin") return grpc::Status::OK;
  if (caller.role == "user" && ask_) return ToGrpc(ask_(caller.name, app, right));
  return Refused(caller, "an admin of the cluster, or a user with the right to it,");
}

grpc::Status CallerRights::ToContainer(const grpc::ServerContext& context,
                                       const std::string& container, AppRight right) const {
  return ToItem(context, absl::StrCat("/containers/", container, "/json"), right);
}

grpc::Status CallerRights::ToVolume(const grpc::ServerContext& context, const std::string& volume,
                                    AppRight right) const {
  return ToItem(context, "/volumes/" + volume, right);
}

grpc::Status CallerRights::ToItem(const grpc::ServerContext& context, const std::string& path,
                                  AppRight right) const {
  const HostCaller caller = CallerIn(context);
  if (caller.role != "user") return ToApplication(context, "", right);
  const auto reply = docker_.Call({.path = path});
  if (!reply.ok()) return ToGrpc(reply.status());
  if (const auto status = engine::StatusOf(*reply); !status.ok()) return ToGrpc(status);
  const auto json = ParseJson(reply->body);
  const JsonValue* const config = json.ok() ? json->Find("Config") : nullptr;  // a container's
  const JsonValue* const labels =
      json.ok() ? (config != nullptr ? config : &*json)->Find("Labels") : nullptr;
  const std::string app = labels != nullptr ? labels->TextOf("com.docker.compose.project") : "";
  if (app.empty()) return Refused(caller, "an admin of the cluster");
  return ToApplication(context, app, right);
}

grpc::Status CallerRights::OfHost(const grpc::ServerContext& context) {
  const HostCaller caller = CallerIn(context);
  if (caller.role == "host" || caller.role == "manager" || caller.role == "admin") {
    return grpc::Status::OK;
  }
  return Refused(caller, "hosts and admins of the cluster");
}

}  // namespace keelson::api
