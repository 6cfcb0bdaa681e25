#include "cluster/control/access/app_permissions.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "base/try.h"
#include "cluster/model/event_records.h"
#include "cluster/model/keys.h"

namespace keelson::control {
namespace {

using client::KeyRange;
using client::Permission;
using client::Right;
using model::AppId;

bool IsForApp(const Permission& permission, const AppId& app) {
  const std::string& begin = permission.range.begin();
  return begin == model::AppPrefix(app) || begin == model::ExecKey(app) ||
         begin == model::EventsPrefix(app);
}

bool IsForAnyApp(const Permission& permission) {
  const std::string& begin = permission.range.begin();
  return absl::StartsWith(begin, cluster_keys::kApps) ||
         absl::StartsWith(begin, cluster_keys::kExec);
}

const Permission* FindPermission(const std::vector<Permission>& all, const KeyRange& range) {
  const auto found =
      absl::c_find_if(all, [&range](const Permission& one) { return one.range == range; });
  return found == all.end() ? nullptr : &*found;
}

std::vector<Permission> AppPermissions(const AppId& app, AppAccess access) {
  const bool deploys = access == AppAccess::kDeploy;
  std::vector<Permission> all = {
      {deploys ? Right::kReadWrite : Right::kRead, KeyRange::Prefix(model::AppPrefix(app))},
      {Right::kRead, KeyRange::Prefix(model::EventsPrefix(app))}};
  for (const cluster_keys::Row& row : cluster_keys::kTable) {
    if (row.users != cluster_keys::AppUsers::kRead) continue;
    const bool is_prefix = row.prefix.ends_with('/');
    all.push_back(
        {Right::kRead, is_prefix ? KeyRange::Prefix(row.prefix) : KeyRange::Key(row.prefix)});
  }
  if (deploys) all.push_back({Right::kWrite, KeyRange::Prefix(cluster_keys::kFiles)});
  if (access == AppAccess::kExec)
    all.push_back({Right::kWrite, KeyRange::Key(model::ExecKey(app))});
  return all;
}

}  // namespace

std::vector<Permission> PermissionsToGrant(const std::vector<Permission>& present, const AppId& app,
                                           AppAccess access) {
  std::vector<Permission> missing;
  for (Permission needed : AppPermissions(app, access)) {
    if (const Permission* const held = FindPermission(present, needed.range)) {
      if (held->right == needed.right || held->right == Right::kReadWrite) continue;
      needed.right = Right::kReadWrite;
    }
    missing.push_back(needed);
  }
  return missing;
}

std::vector<Permission> PermissionsToRevoke(const std::vector<Permission>& present,
                                            const AppId& app) {
  const bool is_last = absl::c_none_of(
      present, [&app](const Permission& one) { return IsForAnyApp(one) && !IsForApp(one, app); });
  const std::vector<Permission> shared = AppPermissions(app, AppAccess::kDeploy);
  std::vector<Permission> revoked;
  for (const Permission& one : present) {
    if (IsForApp(one, app) || (is_last && FindPermission(shared, one.range) != nullptr)) {
      revoked.push_back(one);
    }
  }
  return revoked;
}

absl::StatusOr<client::AccessChange> GrantAppAccess(const client::Access& roles,
                                                    const std::string& role, const AppId& app,
                                                    AppAccess access) {
  KEELSON_TRY_VALUE(found, roles.GetRole(role));
  absl::StatusOr<client::AccessChange> change = client::AccessChange{found.header};
  for (const Permission& permission : PermissionsToGrant(found.permissions, app, access)) {
    change = roles.GrantPermission(role, permission);
    if (!change.ok()) break;
  }
  return change;
}

absl::StatusOr<client::AccessChange> RevokeAppAccess(const client::Access& roles,
                                                     const std::string& role, const AppId& app) {
  KEELSON_TRY_VALUE(found, roles.GetRole(role));
  absl::StatusOr<client::AccessChange> change = client::AccessChange{found.header};
  for (const Permission& permission : PermissionsToRevoke(found.permissions, app)) {
    change = roles.RevokePermission(role, permission.range);
    if (!change.ok()) break;
  }
  return change;
}

}  // namespace keelson::control
