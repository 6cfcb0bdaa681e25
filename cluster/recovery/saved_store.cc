#include "cluster/recovery/saved_store.h"

#include <fcntl.h>

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/os.h"
#include "base/subprocess.h"
#include "client/keelson/recovery.h"
#include "cluster/recovery/sealed_records.h"
#include "proto/etcd/auth.pb.h"
#include "proto/keelson/cluster_keys.h"

namespace keelson::recovery {
namespace {

// server/etcd/etcd_dump.h describes the lines.
std::string BytesOf(const JsonValue& line, const char* field) {
  std::string bytes;
  absl::Base64Unescape(line.TextOf(field), &bytes);
  return bytes;
}

template <typename Message, typename Visit>
absl::Status ForEachIn(const std::vector<std::string>& encoded, Visit visit) {
  for (const std::string& bytes : encoded) {
    Message message;
    if (!message.ParseFromString(bytes)) return absl::DataLossError("a user or a role is damaged");
    if (absl::Status status = visit(message); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status CopyRole(const client::Access& access, const authpb::Role& role, bool exists) {
  absl::Status status = exists ? absl::OkStatus() : access.AddRole(role.name()).status();
  for (const authpb::Permission& saved : role.keypermission()) {
    client::Permission permission{client::Right::kRead,
                                  client::KeyRange::Encoded(saved.key(), saved.range_end())};
    if (saved.permtype() == authpb::Permission::WRITE) permission.right = client::Right::kWrite;
    if (saved.permtype() == authpb::Permission::READWRITE)
      permission.right = client::Right::kReadWrite;
    if (status.ok()) status = access.GrantPermission(role.name(), permission).status();
  }
  return status;
}

absl::Status CopyUser(const client::Client& client, const authpb::User& user, bool exists) {
  absl::Status status;
  if (!exists && user.options().no_password()) {
    status = client.access().AddUserWithoutPassword(user.name()).status();
  } else if (!exists) {
    status = client::Recovery(client.kv().core()).AddUserWithHash(user.name(), user.password());
  }
  for (const std::string& role : user.roles()) {
    if (status.ok()) status = client.access().GrantRole(user.name(), role).status();
  }
  return status;
}

}  // namespace

bool IsClusterKey(std::string_view key) {
  return absl::c_any_of(cluster_keys::kTable,
                        [key](const auto& row) { return key.starts_with(row.prefix); });
}

absl::StatusOr<SavedStore> SavedStore::Open(const std::string& kvd, const std::string& path) {
  SavedStore store;
  store.kvd_ = kvd;
  store.file_ = OwnedFd(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  const absl::Status status = store.ForEachLine([&store](const JsonValue& line) {
    if (line.Find("role") != nullptr) store.roles_.push_back(BytesOf(line, "role"));
    if (line.Find("user") != nullptr) store.users_.push_back(BytesOf(line, "user"));
    store.authenticates_ |= line.BoolOf("auth");
    if (const std::string key = BytesOf(line, "key"); IsClusterKey(key)) {
      const std::string value = BytesOf(line, "value");
      if (key.starts_with(kRecoveryKeys))
        store.recovery_keys_[key] = ParseJson(value).value_or(JsonValue());
      // The view marks the application of a record that it cannot read.
      store.view_.Apply(key, &value, 1).IgnoreError();
    }
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  return store;
}

absl::StatusOr<std::string> SavedStore::OpenSecret(const model::SealedValue& secret,
                                                   const std::string& target,
                                                   const std::string& recovery_key) const {
  const auto keys = recovery_keys_.find(kRecoveryKeys + target);
  if (keys == recovery_keys_.end() || keys->second.Find(secret.name) == nullptr)
    return absl::NotFoundError("the backup lacks its key");
  std::string content;
  absl::Base64Unescape(secret.content, &content);
  return client::Recovery::OpenSecret({secret.name, content},
                                      BytesOf(keys->second, secret.name.c_str()), recovery_key);
}

absl::Status SavedStore::ForEachLine(const Visitor& visit) const {
  absl::Status status;
  std::string pending;
  const auto read = [&](std::string_view part) {
    for (size_t end = part.find('\n'); status.ok() && end < part.size(); end = part.find('\n')) {
      const auto line = ParseJson(std::exchange(pending, {}).append(part.substr(0, end)));
      status = line.ok() ? visit(*line) : absl::DataLossError(kvd_ + " did not print JSON");
      part.remove_prefix(end + 1);
    }
    pending.append(part);
    return status.ok();
  };
  const std::string path = os::PathOf(file_.get());
  const auto ran = RunSubprocess({kvd_, "snapshot", "dump", path}, {.on_output = read});
  if (!ran.ok() || ran->first_error_line.ends_with("not \"dump\"")) {
    return absl::FailedPreconditionError(
        "this machine needs a kvd of this version to read the store's backup; install it, or name "
        "it in --kvd");
  }
  if (!status.ok() || ran->end == SubprocessResult::End::kSucceeded) return status;
  return absl::DataLossError(absl::StrCat("can't read the backup of the store: ",
                                          ran->first_error_line, "; --at selects an earlier one"));
}

absl::Status SavedStore::CopyAccess(const client::Client& client, const Reporter& report) const {
  const client::Access access = client.access();
  const auto roles = access.ListRoles();
  const auto users = roles.ok() ? access.ListUsers() : roles.status();
  if (!users.ok()) return users.status();
  absl::Status status = ForEachIn<authpb::Role>(roles_, [&](const auto& role) {
    return CopyRole(access, role, absl::c_linear_search(roles->names, role.name()));
  });
  if (!status.ok()) return status;
  status = ForEachIn<authpb::User>(users_, [&](const auto& user) {
    const bool exists = absl::c_linear_search(users->names, user.name());
    if (exists) report("store: the user " + user.name() + " exists, and keeps its password");
    return CopyUser(client, user, exists);
  });
  if (!status.ok()) return status;
  report(absl::StrCat("store: restored the users (", users_.size(), ") and roles (", roles_.size(),
                      ")"));
  if (!authenticates_) return absl::OkStatus();
  report("store: switching authentication on");
  return access.Enable().status();
}

absl::StatusOr<int64_t> SavedStore::CopyKeys(
    const client::Kv& kv, const std::function<bool(const std::string&)>& wanted) const {
  constexpr size_t kMaxOperations = 100;
  constexpr size_t kMaxBytes = 512 << 10;
  client::Txn batch;
  size_t bytes = 0;
  int64_t count = 0;
  const auto flush = [&] {
    bytes = 0;
    return kv.Commit(std::exchange(batch, {})).status();
  };
  absl::Status status = ForEachLine([&](const JsonValue& line) {
    const std::string key = BytesOf(line, "key");
    if (key.empty() || !wanted(key)) return absl::OkStatus();
    const std::string value = BytesOf(line, "value");
    ++count;
    // The largest values fit into a request only without a transaction around them.
    if (key.size() + value.size() > kMaxBytes) return kv.Put(key, value).status();
    batch.Then(client::Op::Put(key, value));
    bytes += key.size() + value.size();
    return batch.then_ops().size() < kMaxOperations && bytes < kMaxBytes ? absl::OkStatus()
                                                                         : flush();
  });
  if (status.ok()) status = flush();
  if (!status.ok()) return status;
  return count;
}

}  // namespace keelson::recovery
