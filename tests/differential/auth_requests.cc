#include "tests/differential/auth_requests.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "tests/differential/keyspace.h"

namespace keelson::differential {
namespace {

// NOLINTNEXTLINE(google-build-using-namespace): this file uses many of etcd's messages
using namespace etcdserverpb;
using authpb::Permission;

const std::vector<std::string>& UserNames() {
  static const auto& names = *new std::vector<std::string>{"ann", "bob", "cem", "dora"};
  return names;
}
const std::vector<std::string>& RoleNames() {
  static const auto& names = *new std::vector<std::string>{"readers", "keepers", "guests", "locks"};
  return names;
}

std::string UserName(Random& random) {
  if (random.Chance(5)) return "root";
  if (random.Chance(3)) return random.Chance(50) ? "" : "who is not there";
  return random.Pick(UserNames());
}

std::string RoleName(Random& random) {
  if (random.Chance(4)) return "root";
  if (random.Chance(3)) return random.Chance(50) ? "" : "which is not there";
  return random.Pick(RoleNames());
}

// Where the ranges of permissions begin and end: so few that many of them touch, and where those of
// requests do.
KeyInterval PermittedInterval(Random& random) {
  const std::string zero(1, '\0');
  static const auto& cuts = *new std::vector<std::string>{
      zero, "a",   "a/", "a0",  "b",   "c",     "election/", "election0",
      "k/", "k/m", "k0", "key", "kez", "lock/", "lock0",     "\xff"};
  const int64_t choice = random.Below(100);
  if (choice < 25) return {RandomKey(random), ""};
  if (choice < 40) return {random.Pick(cuts), zero};
  if (choice < 43) return random.Chance(50) ? KeyInterval{"", "a"} : KeyInterval{"key", "a"};
  const auto last = static_cast<int64_t>(cuts.size()) - 1;
  const int64_t begin = random.Below(last);
  const int64_t end = std::min(begin + random.Between(1, 4), last);
  return {cuts[static_cast<size_t>(begin)], cuts[static_cast<size_t>(end)]};
}

AuthRoleGrantPermissionRequest Grant(const std::string& role, Permission::Type type,
                                     const KeyInterval& keys) {
  AuthRoleGrantPermissionRequest request;
  request.set_name(role);
  request.mutable_perm()->set_permtype(type);
  request.mutable_perm()->set_key(keys.key);
  request.mutable_perm()->set_range_end(keys.end);
  return request;
}

// Whether the role has this permission already, and another from the same key on. Then etcd may add
// the new one and keep the old one beside it, and users of the role may do more than on Keelson.
bool MayStayTwice(const rights::Rights& rights, const AuthRoleGrantPermissionRequest& grant) {
  const auto role = rights.roles().find(grant.name());
  if (role == rights.roles().end()) return false;
  int from_the_key = 0;
  bool is_there = false;
  for (const Permission& permission : role->second) {
    if (permission.key() != grant.perm().key()) continue;
    ++from_the_key;
    is_there |= permission.range_end() == grant.perm().range_end();
  }
  return is_there && from_the_key > 1;
}

AuthRoleRevokePermissionRequest RandomRevocation(Random& random, const rights::Rights& rights) {
  AuthRoleRevokePermissionRequest request;
  request.set_role(RoleName(random));
  const auto role = rights.roles().find(request.role());
  if (role != rights.roles().end() && !role->second.empty() && !random.Chance(15)) {
    const Permission& there = random.Pick(role->second);
    request.set_key(there.key());
    request.set_range_end(there.range_end());
  } else {
    request.set_key(RandomKey(random));
  }
  return request;
}

AuthenticateRequest RandomLogin(Random& random, const Passwords& passwords) {
  AuthenticateRequest request;
  request.set_name(UserName(random));
  const auto found = passwords.find(request.name());
  const bool right = found != passwords.end() && !random.Chance(25);
  request.set_password(right ? found->second : "wrong");
  return request;
}

std::string NewPassword(Random& random) { return absl::StrCat("secret ", random.Below(1000)); }

AuthUserAddRequest RandomUser(Random& random) {
  AuthUserAddRequest request;
  request.set_name(UserName(random));
  // Without a password nobody could be root any more.
  if (request.name() != "root" && random.Chance(10)) {
    request.mutable_options()->set_no_password(true);
  } else {
    request.set_password(NewPassword(random));
  }
  return request;
}

template <typename AnyRequest>
AnyRequest OfUser(const std::string& name) {
  AnyRequest request;
  request.set_name(name);
  return request;
}

template <typename AnyRequest>
AnyRequest OfRole(const std::string& role) {
  AnyRequest request;
  request.set_role(role);
  return request;
}

Request RandomUserRequest(Random& random, const Passwords& passwords) {
  const int64_t choice = random.Below(100);
  if (choice < 22) return RandomLogin(random, passwords);
  if (choice < 38) return RandomUser(random);
  if (choice < 44) return OfUser<AuthUserDeleteRequest>(UserName(random));
  if (choice < 50) {
    auto request = OfUser<AuthUserChangePasswordRequest>(UserName(random));
    request.set_password(NewPassword(random));
    return request;
  }
  if (choice < 70) {
    AuthUserGrantRoleRequest request;
    request.set_user(UserName(random));
    request.set_role(RoleName(random));
    return request;
  }
  if (choice < 80) {
    auto request = OfUser<AuthUserRevokeRoleRequest>(UserName(random));
    request.set_role(RoleName(random));
    return request;
  }
  if (choice < 94) return OfUser<AuthUserGetRequest>(UserName(random));
  return AuthUserListRequest();
}

Request RandomRoleRequest(Random& random, const rights::Rights& rights) {
  const int64_t choice = random.Below(100);
  if (choice < 12) return OfUser<AuthRoleAddRequest>(RoleName(random));
  if (choice < 16) return OfRole<AuthRoleDeleteRequest>(RoleName(random));
  if (choice < 56) {
    const auto type = random.Chance(3) ? 7 : random.Below(3);
    auto grant =
        Grant(RoleName(random), static_cast<Permission::Type>(type), PermittedInterval(random));
    if (!MayStayTwice(rights, grant)) return grant;
  }
  if (choice < 74) return RandomRevocation(random, rights);
  if (choice < 94) return OfRole<AuthRoleGetRequest>(RoleName(random));
  return AuthRoleListRequest();
}

}  // namespace

Request RandomAuthRequest(Random& random, const rights::Rights& rights,
                          const Passwords& passwords) {
  const int64_t choice = random.Below(100);
  if (choice < 1) return AuthEnableRequest();
  if (choice < 2) return AuthDisableRequest();
  if (choice < 4) return AuthStatusRequest();
  if (choice < 52) return RandomUserRequest(random, passwords);
  return RandomRoleRequest(random, rights);
}

std::vector<Request> FirstPeople() {
  const std::string zero(1, '\0');
  std::vector<Request> requests;
  for (size_t i = 0; i < RoleNames().size(); ++i) {
    AuthUserAddRequest user;
    user.set_name(UserNames()[i]);
    user.set_password("secret");
    requests.emplace_back(user);
    requests.emplace_back(OfUser<AuthRoleAddRequest>(RoleNames()[i]));
    AuthUserGrantRoleRequest grant;
    grant.set_user(UserNames()[i]);
    grant.set_role(RoleNames()[i]);
    requests.emplace_back(grant);
  }
  requests.emplace_back(Grant("readers", Permission::READ, {zero, zero}));
  requests.emplace_back(Grant("keepers", Permission::READWRITE, {"a", "k/m"}));
  requests.emplace_back(Grant("keepers", Permission::READWRITE, {"k/m", "l"}));
  requests.emplace_back(Grant("guests", Permission::WRITE, {"key", ""}));
  requests.emplace_back(Grant("locks", Permission::READWRITE, {"election/", "election0"}));
  requests.emplace_back(Grant("locks", Permission::READWRITE, {"lock/", "lock0"}));
  return requests;
}

std::vector<Request> EnablingRequests() {
  AuthUserAddRequest root;
  root.set_name("root");
  root.set_password("secret");
  AuthUserGrantRoleRequest grant;
  grant.set_user("root");
  grant.set_role("root");
  return {root, grant, AuthEnableRequest()};
}

}  // namespace keelson::differential
