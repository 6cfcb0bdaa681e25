// Users and roles: who may read and write which keys once authentication is switched on.
//
//   Access access = client->access();
//   access.AddUser("root", "secret");            // the user and the role that may do everything
//   access.AddRole("root");
//   access.GrantRole("root", "root");
//   access.Enable();                             // from now on everybody needs a user
//
// Who makes a change needs the role root, once authentication is on. docs/security/users.md
// explains it all.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/keelson/key_range.h"
#include "client/keelson/options.h"
#include "client/keelson/types.h"

namespace keelson::client {

namespace internal {
class Core;
}

enum class Right { kRead, kWrite, kReadWrite };

// "read", "write" or "readwrite".
const char* RightName(Right right);

// What a role gives to its users. Reading includes watching, writing includes deleting.
struct Permission {
  Right right;
  KeyRange range;
};

struct AccessStatus {
  Header header = {};
  bool enabled = false;
  uint64_t revision = 0;  // changes with every change of users and roles
};

struct AccessChange {
  Header header = {};
};

struct AccessNames {
  Header header = {};
  std::vector<std::string> names = {};
};

struct UserResult {
  Header header = {};
  std::vector<std::string> roles = {};
};

struct RoleResult {
  Header header = {};
  std::vector<Permission> permissions = {};
};

struct MayResult {
  bool allowed = false;
  std::string reason = {};  // what allows it, or what is missing
};

// A cheap, thread-safe handle; see Kv. A user or role that does not exist fails with
// FailedPrecondition, and etcd's text for it.
class Access {
 public:
  explicit Access(std::shared_ptr<internal::Core> core) : core_(std::move(core)) {}

  // Unimplemented by etcd before 3.5.
  absl::StatusOr<AccessStatus> Status(const CallOptions& call = {}) const;
  // FailedPrecondition without a user root that has the role root.
  absl::StatusOr<AccessChange> Enable(const CallOptions& call = {}) const;
  absl::StatusOr<AccessChange> Disable(const CallOptions& call = {}) const;

  absl::StatusOr<AccessChange> AddUser(const std::string& user, const std::string& password,
                                       const CallOptions& call = {}) const;
  // One that is recognised by its certificate only.
  absl::StatusOr<AccessChange> AddUserWithoutPassword(const std::string& user,
                                                      const CallOptions& call = {}) const;
  absl::StatusOr<AccessChange> DeleteUser(const std::string& user,
                                          const CallOptions& call = {}) const;
  absl::StatusOr<AccessChange> ChangePassword(const std::string& user, const std::string& password,
                                              const CallOptions& call = {}) const;
  absl::StatusOr<UserResult> GetUser(const std::string& user, const CallOptions& call = {}) const;
  absl::StatusOr<AccessNames> ListUsers(const CallOptions& call = {}) const;
  absl::StatusOr<AccessChange> GrantRole(const std::string& user, const std::string& role,
                                         const CallOptions& call = {}) const;
  absl::StatusOr<AccessChange> RevokeRole(const std::string& user, const std::string& role,
                                          const CallOptions& call = {}) const;

  absl::StatusOr<AccessChange> AddRole(const std::string& role, const CallOptions& call = {}) const;
  absl::StatusOr<AccessChange> DeleteRole(const std::string& role,
                                          const CallOptions& call = {}) const;
  absl::StatusOr<RoleResult> GetRole(const std::string& role, const CallOptions& call = {}) const;
  absl::StatusOr<AccessNames> ListRoles(const CallOptions& call = {}) const;
  // A right that the role has to the same range is replaced.
  absl::StatusOr<AccessChange> GrantPermission(const std::string& role,
                                               const Permission& permission,
                                               const CallOptions& call = {}) const;
  // REQUIRES: `range` is one that was granted, not a part of it.
  absl::StatusOr<AccessChange> RevokePermission(const std::string& role, const KeyRange& range,
                                                const CallOptions& call = {}) const;

  // Whether `user` may do what `wish` says; empty: the client itself. Others than root may ask
  // about themselves. An etcd has no such question: there the answer is worked out here, of the
  // user's roles.
  absl::StatusOr<MayResult> May(const std::string& user, const Permission& wish,
                                const CallOptions& call = {}) const;

 private:
  absl::StatusOr<MayResult> WorkOut(const std::string& user, const Permission& wish,
                                    const CallOptions& call) const;

  std::shared_ptr<internal::Core> core_;
};

}  // namespace keelson::client
