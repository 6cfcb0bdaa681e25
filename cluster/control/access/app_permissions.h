// Expresses access to one application as ordinary permissions of a role.
#pragma once

#include <string>
#include <vector>

#include "client/keelson/access.h"
#include "cluster/model/ids.h"

namespace keelson::control {

// kDeploy and kExec each include kView.
enum class AppAccess { kView, kDeploy, kExec };

// Returns the permissions to grant so that a role with `present` has `access` to `app`. Granting
// them never reduces a permission.
std::vector<client::Permission> PermissionsToGrant(const std::vector<client::Permission>& present,
                                                   const model::AppId& app, AppAccess access);

// Returns the permissions in `present` that serve only `app`. If `app` is the role's last
// application, these include the permissions that all applications share.
std::vector<client::Permission> PermissionsToRevoke(const std::vector<client::Permission>& present,
                                                    const model::AppId& app);

// These two block, as all calls of client::Access do, and must not run on the client's thread.
absl::StatusOr<client::AccessChange> GrantAppAccess(const client::Access& roles,
                                                    const std::string& role,
                                                    const model::AppId& app, AppAccess access);
absl::StatusOr<client::AccessChange> RevokeAppAccess(const client::Access& roles,
                                                     const std::string& role,
                                                     const model::AppId& app);

}  // namespace keelson::control
