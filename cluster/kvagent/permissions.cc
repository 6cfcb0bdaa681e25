#include "cluster/kvagent/permissions.h"

#include "absl/strings/str_cat.h"
#include "cluster/model/keys.h"

namespace keelson::agent {
namespace {

// What `kvctl role grant-app` grants for the level.
client::Permission StorePermissionFor(const std::string& app, api::AppPermission permission) {
  using client::KeyRange;
  const KeyRange records = KeyRange::Prefix(model::AppPrefix(model::AppId(app)));
  switch (permission) {
    case api::AppPermission::kLook:
      return {client::Right::kRead, records};
    case api::AppPermission::kExec:
      return {client::Right::kWrite, KeyRange::Key(model::ExecKey(model::AppId(app)))};
    case api::AppPermission::kDeploy:
      break;
  }
  return {client::Right::kWrite, app.empty() ? KeyRange::Prefix(cluster_keys::kFiles) : records};
}

}  // namespace

api::PermissionCheck StorePermissionCheck(const client::Client& client) {
  return [&client](const std::string& user, const std::string& app, api::AppPermission permission) {
    const auto may = client.access().May(user, StorePermissionFor(app, permission));
    if (!may.ok() || may->allowed) return may.status();
    constexpr const char* kLevels[] = {"look", "exec", "deploy"};  // in the order of AppPermission
    return absl::PermissionDeniedError(absl::StrCat(
        "permission denied: ", user, " may not do this in ", app.empty() ? "any application" : app,
        "; an admin can allow it with `kvctl role grant-app ROLE ", app.empty() ? "APP" : app, " ",
        kLevels[static_cast<size_t>(permission)], "`"));
  };
}

}  // namespace keelson::agent
