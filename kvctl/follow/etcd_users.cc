#include "kvctl/follow/etcd_users.h"

#include <algorithm>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace keelson::kvctl::follow {
namespace {

namespace pb = etcdserverpb;

template <typename List>
auto FindNamed(const List& list, const std::string& name) -> decltype(&*list.begin()) {
  const auto found = std::ranges::find(list, name, [](const auto& one) { return one.name(); });
  return found == list.end() ? nullptr : &*found;
}

bool HasPermission(const authpb::Role& role, const authpb::Permission& permission) {
  return std::ranges::any_of(role.keypermission(), [&](const authpb::Permission& other) {
    return other.SerializeAsString() == permission.SerializeAsString();
  });
}

// These requests are sent once, because a repeat would be refused. A response is only a header.
absl::Status ChangeAuth(Side& etcd, const char* method,
                        const google::protobuf::MessageLite& request) {
  return etcd.Start<pb::AuthEnableResponse>(absl::StrCat("/etcdserverpb.Auth/", method), request)()
      .status();
}

absl::Status MatchRole(Side& etcd, const authpb::Role* present, const authpb::Role& wanted) {
  if (present == nullptr) {
    pb::AuthRoleAddRequest add;
    add.set_name(wanted.name());
    KEELSON_TRY(ChangeAuth(etcd, "RoleAdd", add));
    present = &authpb::Role::default_instance();
  }
  for (const authpb::Permission& permission : present->keypermission()) {
    if (HasPermission(wanted, permission)) continue;
    pb::AuthRoleRevokePermissionRequest revoke;
    revoke.set_role(wanted.name());
    revoke.set_key(permission.key());
    revoke.set_range_end(permission.range_end());
    KEELSON_TRY(ChangeAuth(etcd, "RoleRevokePermission", revoke));
  }
  for (const authpb::Permission& permission : wanted.keypermission()) {
    if (HasPermission(*present, permission)) continue;
    pb::AuthRoleGrantPermissionRequest grant;
    grant.set_name(wanted.name());
    *grant.mutable_perm() = permission;
    KEELSON_TRY(ChangeAuth(etcd, "RoleGrantPermission", grant));
  }
  return absl::OkStatus();
}

absl::Status MatchPassword(Side& etcd, const authpb::User* present, const authpb::User& wanted,
                           bool takes_hashes) {
  if (present != nullptr && present->password() == wanted.password()) return absl::OkStatus();
  if (!takes_hashes && !wanted.options().no_password()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the user \"", absl::CHexEscape(wanted.name()),
        "\" has a new password, and etcd 3.4 cannot take its hash. Restore the target from a new "
        "snapshot, or use etcd 3.5 or later"));
  }
  if (present == nullptr) {
    pb::AuthUserAddRequest add;
    add.set_name(wanted.name());
    add.set_hashedpassword(absl::Base64Escape(wanted.password()));
    *add.mutable_options() = wanted.options();
    return ChangeAuth(etcd, "UserAdd", add);
  }
  pb::AuthUserChangePasswordRequest change;
  change.set_name(wanted.name());
  change.set_hashedpassword(absl::Base64Escape(wanted.password()));
  return ChangeAuth(etcd, "UserChangePassword", change);
}

absl::Status MatchRolesOfUser(Side& etcd, const authpb::User& present, const authpb::User& wanted) {
  for (const std::string& role : wanted.roles()) {
    if (std::ranges::count(present.roles(), role) > 0) continue;
    pb::AuthUserGrantRoleRequest grant;
    grant.set_user(wanted.name());
    grant.set_role(role);
    KEELSON_TRY(ChangeAuth(etcd, "UserGrantRole", grant));
  }
  for (const std::string& role : present.roles()) {
    if (std::ranges::count(wanted.roles(), role) > 0) continue;
    pb::AuthUserRevokeRoleRequest revoke;
    revoke.set_name(wanted.name());
    revoke.set_role(role);
    KEELSON_TRY(ChangeAuth(etcd, "UserRevokeRole", revoke));
  }
  return absl::OkStatus();
}

// No request changes the options of a user, so such a user is deleted and added again.
const authpb::User* FindSameUser(const v1::FollowUsers& all, const authpb::User& user) {
  const authpb::User* const found = FindNamed(all.users(), user.name());
  const bool is_same = found && found->options().no_password() == user.options().no_password();
  return is_same ? found : nullptr;
}

}  // namespace

absl::Status ChangeEtcdUsers(Side& etcd, const v1::FollowUsers& present,
                             const v1::FollowUsers& wanted, bool takes_hashes) {
  if (present.enabled() && !wanted.enabled())
    KEELSON_TRY(ChangeAuth(etcd, "AuthDisable", pb::AuthDisableRequest()));
  for (const authpb::User& user : present.users()) {
    pb::AuthUserDeleteRequest remove;
    remove.set_name(user.name());
    if (FindSameUser(wanted, user) == nullptr) KEELSON_TRY(ChangeAuth(etcd, "UserDelete", remove));
  }
  for (const authpb::Role& role : wanted.roles())
    KEELSON_TRY(MatchRole(etcd, FindNamed(present.roles(), role.name()), role));
  for (const authpb::User& user : wanted.users()) {
    const authpb::User* const known = FindSameUser(present, user);
    KEELSON_TRY(MatchPassword(etcd, known, user, takes_hashes));
    KEELSON_TRY(MatchRolesOfUser(etcd, known ? *known : authpb::User(), user));
  }
  for (const authpb::Role& role : present.roles()) {
    pb::AuthRoleDeleteRequest remove;
    remove.set_role(role.name());
    if (FindNamed(wanted.roles(), role.name()) == nullptr)
      KEELSON_TRY(ChangeAuth(etcd, "RoleDelete", remove));
  }
  if (present.enabled() || !wanted.enabled()) return absl::OkStatus();
  return ChangeAuth(etcd, "AuthEnable", pb::AuthEnableRequest());
}

}  // namespace keelson::kvctl::follow
