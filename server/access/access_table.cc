#include "server/access/access_table.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/keelson/access.pb.h"
#include "proto/keelson/entry.pb.h"
#include "server/access/auth_errors.h"
#include "server/access/ranges.h"
#include "server/access/record_names.h"
#include "storage/mvcc/apply_batch.h"
#include "storage/mvcc/meta_record.h"
#include "storage/mvcc/mvcc_store.h"

namespace keelson::server {
namespace {

using access_records::kRolePrefix;
using access_records::kState;
using access_records::kUserPrefix;
using v1::AuthChange;

constexpr std::string_view kOpenEnd = {"\0", 1};

template <typename Message>
bool Parse(std::string_view bytes, Message* message) {
  return message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

bool HasRange(const authpb::Permission& permission, const std::string& key,
              const std::string& range_end) {
  return permission.key() == key && permission.range_end() == range_end;
}

// Single keys, ranges and open ranges; no range in which no key can lie.
absl::Status CheckPermission(const etcdserverpb::AuthRoleGrantPermissionRequest& request) {
  if (!request.has_perm()) return errors::PermissionNotGiven();
  const std::string& key = request.perm().key();
  const std::string& end = request.perm().range_end();
  const bool good = !key.empty() && (end.empty() || end == kOpenEnd || key < end);
  return good ? absl::OkStatus() : errors::InvalidAuthManagement();
}

template <typename Response>
std::unique_ptr<google::protobuf::Message> Answer(int64_t revision) {
  auto response = std::make_unique<Response>();
  response->mutable_header()->set_revision(revision);
  return response;
}

std::unique_ptr<google::protobuf::Message> AnswerTo(AuthChange::ChangeCase change,
                                                    int64_t revision) {
  using namespace etcdserverpb;  // NOLINT: a dozen names that all begin with Auth
  switch (change) {
    case AuthChange::kEnable:
      return Answer<AuthEnableResponse>(revision);
    case AuthChange::kDisable:
      return Answer<AuthDisableResponse>(revision);
    case AuthChange::kUserAdd:
      return Answer<AuthUserAddResponse>(revision);
    case AuthChange::kUserDelete:
      return Answer<AuthUserDeleteResponse>(revision);
    case AuthChange::kUserChangePassword:
      return Answer<AuthUserChangePasswordResponse>(revision);
    case AuthChange::kUserGrantRole:
      return Answer<AuthUserGrantRoleResponse>(revision);
    case AuthChange::kUserRevokeRole:
      return Answer<AuthUserRevokeRoleResponse>(revision);
    case AuthChange::kRoleAdd:
      return Answer<AuthRoleAddResponse>(revision);
    case AuthChange::kRoleDelete:
      return Answer<AuthRoleDeleteResponse>(revision);
    case AuthChange::kRoleGrantPermission:
      return Answer<AuthRoleGrantPermissionResponse>(revision);
    case AuthChange::kRoleRevokePermission:
      return Answer<AuthRoleRevokePermissionResponse>(revision);
    case AuthChange::CHANGE_NOT_SET:
      break;
  }
  return nullptr;
}

}  // namespace

AccessTable::AccessTable() = default;
AccessTable::~AccessTable() = default;

absl::Status AccessTable::Load(const storage::MvccStore& store) {
  users_.clear();
  roles_.clear();
  v1::AuthState state;
  const auto stored = store.GetMeta(kState);
  if (!stored.ok()) return stored.status();
  if (stored->has_value() && !Parse(**stored, &state)) return storage::UnreadableMeta(kState);
  enabled_ = state.enabled();
  revision_ = std::max<uint64_t>(state.revision(), 1);
  enabled_at_ = state.enabled_at();
  absl::Status readable;
  const auto load_role = [&](std::string_view name, std::string_view value) {
    authpb::Role role;
    if (!Parse(value, &role)) readable.Update(storage::UnreadableMeta(name));
    roles_[role.name()].assign(role.keypermission().begin(), role.keypermission().end());
  };
  const auto load_user = [&](std::string_view name, std::string_view value) {
    v1::StoredUser found;
    if (!Parse(value, &found)) readable.Update(storage::UnreadableMeta(name));
    User& user = users_[found.user().name()];
    user.password = found.user().password();
    user.no_password = found.user().options().no_password();
    user.roles.insert(found.user().roles().begin(), found.user().roles().end());
    user.since = found.since();
    SumUp(&user);
  };
  if (auto status = store.ForEachMeta(kRolePrefix, load_role); !status.ok()) return status;
  if (auto status = store.ForEachMeta(kUserPrefix, load_user); !status.ok()) return status;
  return readable;
}

const AccessTable::User* AccessTable::FindUser(const std::string& name) const {
  const auto found = users_.find(name);
  return found == users_.end() ? nullptr : &found->second;
}

const AccessTable::Permissions* AccessTable::FindRole(const std::string& name) const {
  const auto found = roles_.find(name);
  return found == roles_.end() ? nullptr : &found->second;
}

absl::Status AccessTable::CheckLogin(const v1::Login& login) const {
  if (!enabled_) return errors::AuthNotEnabled();
  const User* const user = FindUser(login.user());
  if (user == nullptr) return errors::AuthFailed();
  if (user->no_password) return errors::UserWithoutPassword();
  // The password was changed since it was looked at.
  return user->since > login.revision() ? errors::AuthRevisionOld() : absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<google::protobuf::Message>> AccessTable::Apply(
    const AuthChange& change, storage::ApplyBatch& batch) {
  auto answer = AnswerTo(change.change_case(), batch.revision());
  if (answer == nullptr) return errors::InvalidAuthManagement();
  if (auto status = Make(change, batch); !status.ok()) return status;
  return answer;
}

absl::Status AccessTable::Make(const AuthChange& change, storage::ApplyBatch& batch) {
  switch (change.change_case()) {
    case AuthChange::kEnable:
      return Enable(batch);
    case AuthChange::kDisable:
      Disable(batch);
      return absl::OkStatus();
    case AuthChange::kRoleAdd:
    case AuthChange::kRoleDelete:
    case AuthChange::kRoleGrantPermission:
    case AuthChange::kRoleRevokePermission:
      return MakeToRole(change, batch);
    default:
      return MakeToUser(change, batch);
  }
}

absl::Status AccessTable::Enable(storage::ApplyBatch& batch) {
  if (enabled_) return absl::OkStatus();
  const User* const root = FindUser(kRootUser);
  if (root == nullptr) return errors::RootUserMissing();
  if (!root->IsRoot()) return errors::RootRoleMissing();
  enabled_ = true;
  enabled_at_ = revision_;
  SaveState(batch);
  return absl::OkStatus();
}

void AccessTable::Disable(storage::ApplyBatch& batch) {
  if (!enabled_) return;
  enabled_ = false;
  Rise(batch);
}

absl::Status AccessTable::MakeToUser(const AuthChange& change, storage::ApplyBatch& batch) {
  if (change.has_user_add()) {
    const auto& add = change.user_add();
    if (add.name().empty()) return errors::UserNameEmpty();
    if (users_.contains(add.name())) return errors::UserExists();
    User user;
    user.no_password = add.options().no_password();
    // What is no base64 is no hash: nobody gets in with it.
    if (!user.no_password) absl::Base64Unescape(add.hashedpassword(), &user.password);
    Rise(batch);
    user.since = revision_;
    users_[add.name()] = std::move(user);
    SaveUser(add.name(), batch);
    return absl::OkStatus();
  }
  const std::string& name = change.has_user_delete() ? change.user_delete().name()
                            : change.has_user_change_password()
                                ? change.user_change_password().name()
                            : change.has_user_grant_role() ? change.user_grant_role().user()
                                                           : change.user_revoke_role().name();
  const bool takes_root =
      change.has_user_delete() ||
      (change.has_user_revoke_role() && change.user_revoke_role().role() == kRootRole);
  if (enabled_ && name == kRootUser && takes_root) return errors::InvalidAuthManagement();
  const auto found = users_.find(name);
  if (found == users_.end()) return errors::UserNotFound();
  User& user = found->second;
  if (change.has_user_delete()) {
    batch.DeleteMeta(absl::StrCat(ToAbsl(kUserPrefix), name));
    users_.erase(found);
    Rise(batch);
    return absl::OkStatus();
  }
  if (change.has_user_grant_role()) {
    const std::string& role = change.user_grant_role().role();
    if (role != kRootRole && !roles_.contains(role)) return errors::RoleNotFound();
    if (!user.roles.insert(role).second) return absl::OkStatus();
  } else if (change.has_user_revoke_role()) {
    if (user.roles.erase(change.user_revoke_role().role()) == 0) return errors::RoleNotGranted();
  }
  Rise(batch);
  if (change.has_user_change_password()) {
    user.password.clear();
    if (!user.no_password) {
      absl::Base64Unescape(change.user_change_password().hashedpassword(), &user.password);
    }
    user.since = revision_;
  }
  SumUp(&user);
  SaveUser(name, batch);
  return absl::OkStatus();
}

absl::Status AccessTable::MakeToRole(const AuthChange& change, storage::ApplyBatch& batch) {
  if (change.has_role_add()) {
    const std::string& name = change.role_add().name();
    if (name.empty()) return errors::RoleNameEmpty();
    if (!roles_.emplace(name, Permissions()).second) return errors::RoleExists();
    Rise(batch);
    SaveRole(name, batch);
    return absl::OkStatus();
  }
  if (change.has_role_delete()) return DeleteRole(change.role_delete().role(), batch);
  const bool grants = change.has_role_grant_permission();
  if (grants) {
    const absl::Status status = CheckPermission(change.role_grant_permission());
    if (!status.ok()) return status;
  }
  const std::string& name =
      grants ? change.role_grant_permission().name() : change.role_revoke_permission().role();
  const auto found = roles_.find(name);
  if (found == roles_.end()) return errors::RoleNotFound();
  Permissions& permissions = found->second;
  const std::string& key =
      grants ? change.role_grant_permission().perm().key() : change.role_revoke_permission().key();
  const std::string& end = grants ? change.role_grant_permission().perm().range_end()
                                  : change.role_revoke_permission().range_end();
  const auto known =
      std::find_if(permissions.begin(), permissions.end(),
                   [&](const authpb::Permission& one) { return HasRange(one, key, end); });
  if (!grants) {
    if (known == permissions.end()) return errors::PermissionNotGranted();
    permissions.erase(known);
  } else if (known != permissions.end()) {
    known->set_permtype(change.role_grant_permission().perm().permtype());
  } else {
    const auto behind = std::upper_bound(
        permissions.begin(), permissions.end(), key,
        [](const std::string& text, const authpb::Permission& one) { return text < one.key(); });
    permissions.insert(behind, change.role_grant_permission().perm());
  }
  Rise(batch);
  SaveRole(name, batch);
  SumUpWhoHas(name);
  return absl::OkStatus();
}

absl::Status AccessTable::DeleteRole(const std::string& name, storage::ApplyBatch& batch) {
  if (enabled_ && name == kRootRole) return errors::InvalidAuthManagement();
  if (roles_.erase(name) == 0) return errors::RoleNotFound();
  batch.DeleteMeta(absl::StrCat(ToAbsl(kRolePrefix), name));
  Rise(batch);
  for (auto& [user_name, user] : users_) {
    if (user.roles.erase(name) == 0) continue;
    SumUp(&user);
    SaveUser(user_name, batch);
  }
  return absl::OkStatus();
}

void AccessTable::TakeOver(bool enabled, uint64_t revision, const std::vector<authpb::User>& users,
                           const std::vector<authpb::Role>& roles, storage::ApplyBatch& batch) {
  for (const auto& [name, user] : users_) batch.DeleteMeta(absl::StrCat(ToAbsl(kUserPrefix), name));
  for (const auto& [name, role] : roles_) batch.DeleteMeta(absl::StrCat(ToAbsl(kRolePrefix), name));
  enabled_ = enabled;
  revision_ = enabled_at_ = std::max<uint64_t>(revision, 1);
  roles_.clear();
  for (const authpb::Role& role : roles) {
    Permissions& permissions = roles_[role.name()];
    permissions.assign(role.keypermission().begin(), role.keypermission().end());
    std::stable_sort(permissions.begin(), permissions.end(),
                     [](const auto& one, const auto& other) { return one.key() < other.key(); });
    SaveRole(role.name(), batch);
  }
  users_.clear();
  for (const authpb::User& user : users) {
    User& own = users_[user.name()];
    own.password = user.password();
    own.no_password = user.options().no_password();
    own.roles = {user.roles().begin(), user.roles().end()};
    own.since = revision_;
    SumUp(&own);
    SaveUser(user.name(), batch);
  }
  SaveState(batch);
}

void AccessTable::Rise(storage::ApplyBatch& batch) {
  ++revision_;
  SaveState(batch);
}

void AccessTable::SaveState(storage::ApplyBatch& batch) const {
  v1::AuthState state;
  state.set_enabled(enabled_);
  state.set_revision(revision_);
  state.set_enabled_at(enabled_at_);
  batch.PutMeta(kState, state.SerializeAsString());
}

void AccessTable::SaveUser(const std::string& name, storage::ApplyBatch& batch) const {
  const User& user = users_.at(name);
  v1::StoredUser stored;
  stored.set_since(user.since);
  stored.mutable_user()->set_name(name);
  stored.mutable_user()->set_password(user.password);
  stored.mutable_user()->mutable_options()->set_no_password(user.no_password);
  for (const std::string& role : user.roles) stored.mutable_user()->add_roles(role);
  batch.PutMeta(absl::StrCat(ToAbsl(kUserPrefix), name), stored.SerializeAsString());
}

void AccessTable::SaveRole(const std::string& name, storage::ApplyBatch& batch) const {
  authpb::Role role;
  role.set_name(name);
  for (const authpb::Permission& one : roles_.at(name)) *role.add_keypermission() = one;
  batch.PutMeta(absl::StrCat(ToAbsl(kRolePrefix), name), role.SerializeAsString());
}

void AccessTable::SumUp(User* user) const {
  user->reads = {};
  user->writes = {};
  for (const std::string& name : user->roles) {
    const Permissions* const permissions = FindRole(name);
    if (permissions == nullptr) continue;
    for (const authpb::Permission& one : *permissions) {
      const storage::KeyRange range = ToRange(one.key(), one.range_end());
      const bool both = one.permtype() == authpb::Permission::READWRITE;
      if (both || one.permtype() == authpb::Permission::READ) user->reads.Add(range);
      if (both || one.permtype() == authpb::Permission::WRITE) user->writes.Add(range);
    }
  }
}

void AccessTable::SumUpWhoHas(const std::string& role) {
  for (auto& [name, user] : users_) {
    if (user.roles.contains(role)) SumUp(&user);
  }
}

}  // namespace keelson::server
