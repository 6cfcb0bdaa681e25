#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/etcd/rpc.pb.h"
#include "tests/sim/clients.h"

namespace keelson::sim {
namespace {

constexpr char kUser[] = "ann";
constexpr char kRole[] = "role";
constexpr int kGuardedKeys = 4;
using std::chrono::milliseconds;

std::string KeyOf(uint64_t number) { return absl::StrCat("g", number % kGuardedKeys); }

template <typename Request>
std::string Bytes(const std::function<void(Request*)>& fill) {
  Request request;
  fill(&request);
  return request.SerializeAsString();
}

// What makes authentication count, in order. Each may be repeated.
std::vector<std::pair<std::string, std::string>> FirstSteps() {
  using namespace etcdserverpb;  // NOLINT: a dozen names that all begin with Auth
  const auto user = [](const char* name) {
    return Bytes<AuthUserAddRequest>([name](auto* request) {
      request->set_name(name);
      request->mutable_options()->set_no_password(true);
    });
  };
  const auto grant = [](const char* name, const char* role) {
    return Bytes<AuthUserGrantRoleRequest>([name, role](auto* request) {
      request->set_user(name);
      request->set_role(role);
    });
  };
  return {
      {"UserAdd", user("root")},
      {"UserAdd", user(kUser)},
      {"RoleAdd", Bytes<AuthRoleAddRequest>([](auto* request) { request->set_name(kRole); })},
      {"UserGrantRole", grant("root", "root")},
      {"UserGrantRole", grant(kUser, kRole)},
      {"AuthEnable", ""},
  };
}

// By the roles as they are stored, not by what the product makes of them.
bool MayUse(const server::AccessTable& table, const std::string& key, bool to_write) {
  if (!table.enabled()) return true;
  const auto* const user = table.FindUser(kUser);
  const auto* const role = table.FindRole(kRole);
  if (user == nullptr || !user->roles.contains(kRole) || role == nullptr) return false;
  const auto other = to_write ? authpb::Permission::READ : authpb::Permission::WRITE;
  for (const authpb::Permission& one : *role) {
    if (one.key() == key && one.permtype() != other) return true;
  }
  return false;
}

}  // namespace

void RightsClient::Start() {
  cluster_.on_applied_too = [this](SimMember& member, auto changes) { OnApplied(member, changes); };
  Prepare(0);
}

void RightsClient::OnApplied(SimMember& member, std::span<const storage::Change> changes) {
  for (const storage::Change& change : changes) {
    const std::string key(change.now->key);
    const std::string value(change.now->value);
    if (!key.starts_with('g')) continue;
    const server::AccessTable& table = member.node().access();
    readable_[change.rev.main] = MayUse(table, key, false);
    if (!value.starts_with(kUser)) continue;
    if (!MayUse(table, key, true)) {
      cluster_.truth().Violated(absl::StrCat(value, " was written to ", key,
                                             " although no right allows it there in the log"));
    }
    cluster_.Count("writes by a right");
  }
}

void RightsClient::Prepare(size_t step) {
  static const auto* const steps = new auto(FirstSteps());
  if (stopped_) return;
  prepared_ = step == steps->size();
  if (prepared_) {
    Change();
    Write();
    return Watch();
  }
  Ask("", "/etcdserverpb.Auth/" + (*steps)[step].first, (*steps)[step].second,
      [this, step](const absl::Status& status) {
        // What was there before was done by a try whose answer was lost.
        const bool done = status.ok() || absl::IsFailedPrecondition(status);
        Later(milliseconds(30), [this, next = step + (done ? 1 : 0)] { Prepare(next); });
      });
}

void RightsClient::Ask(const std::string& user, const std::string& method,
                       const std::string& request, std::function<void(const absl::Status&)> done) {
  auto over = std::make_shared<bool>(false);
  const auto once = [over, done = std::move(done)](const absl::Status& status) {
    if (!std::exchange(*over, true)) done(status);
  };
  auto call = cluster_.AnyMember().Call(method, request, nullptr, once, {}, user);
  if (call == nullptr) return Later(milliseconds(30), [once] { once(absl::UnavailableError("")); });
  cluster_.world().After(std::chrono::seconds(4),
                         [once, call] { once(absl::DeadlineExceededError("gave up")); });
}

void RightsClient::Later(Duration longest, std::function<void()> task) {
  cluster_.world().After(cluster_.dice().Between(milliseconds(1), longest), std::move(task));
}

// The administrator grants and takes back, and writes what the user may watch at times.
void RightsClient::Change() {
  if (stopped_) return;
  Dice& dice = cluster_.dice();
  const std::string key = KeyOf(dice.Next());
  const auto again = [this](const absl::Status& status) {
    if (status.ok()) cluster_.Count("rights changed");
    Later(milliseconds(80), [this] { Change(); });
  };
  if (dice.OneIn(3)) {
    return Ask("", "/etcdserverpb.KV/Put", Bytes<etcdserverpb::PutRequest>([&](auto* put) {
                 put->set_key(key);
                 put->set_value(absl::StrCat("admin.", ++values_));
               }),
               again);
  }
  if (dice.OneIn(2)) {
    return Ask("", "/etcdserverpb.Auth/RoleRevokePermission",
               Bytes<etcdserverpb::AuthRoleRevokePermissionRequest>([&](auto* revoke) {
                 revoke->set_role(kRole);
                 revoke->set_key(key);
               }),
               again);
  }
  Ask("", "/etcdserverpb.Auth/RoleGrantPermission",
      Bytes<etcdserverpb::AuthRoleGrantPermissionRequest>([&](auto* grant) {
        grant->set_name(kRole);
        grant->mutable_perm()->set_key(key);
        grant->mutable_perm()->set_permtype(static_cast<authpb::Permission::Type>(dice.Below(3)));
      }),
      again);
}

// The user writes whether it may or not, at times deep inside of a transaction.
void RightsClient::Write() {
  if (stopped_) return;
  const std::string value = absl::StrCat(kUser, ".", ++values_);
  etcdserverpb::PutRequest put;
  put.set_key(KeyOf(cluster_.dice().Next()));
  put.set_value(value);
  etcdserverpb::TxnRequest transaction;
  auto* inner = transaction.add_success()->mutable_request_txn();
  *inner->add_success()->mutable_request_put() = put;
  const bool nested = cluster_.dice().OneIn(3);
  Ask(kUser, nested ? "/etcdserverpb.KV/Txn" : "/etcdserverpb.KV/Put",
      nested ? transaction.SerializeAsString() : put.SerializeAsString(),
      [this, value](const absl::Status& status) {
        if (absl::IsPermissionDenied(status)) {
          cluster_.Count("writes without a right refused");
          cluster_.truth().MustNotHappen(value);
        }
        Later(milliseconds(40), [this] { Write(); });
      });
}

// From now on, and again when it has ended.
void RightsClient::Watch() {
  if (stopped_) return;
  const uint64_t session = ++session_;
  const auto begin_anew = [this, session] {
    if (session == session_) Later(milliseconds(60), [this] { Watch(); });
  };
  SimMember& member = cluster_.AnyMember();
  watch_ = member.Call(
      "/etcdserverpb.Watch/Watch", "",
      [this, &member, session, begin_anew](const std::string& bytes) {
        etcdserverpb::WatchResponse response;
        response.ParseFromString(bytes);
        if (session != session_) return;
        for (const auto& event : response.events()) CheckMayHear(member, event.kv());
        if (!response.canceled()) return;
        if (!response.created()) cluster_.Count("watches that ended with their right");
        begin_anew();
      },
      [begin_anew](const absl::Status&) { begin_anew(); }, {}, kUser);
  if (watch_ == nullptr) return begin_anew();
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key(KeyOf(cluster_.dice().Next()));
  member.Receive([call = watch_, bytes = request.SerializeAsString()] { call->Message(bytes); });
  // Its member may be gone, and nobody tells.
  cluster_.world().After(std::chrono::seconds(2), begin_anew);
}

// Who may read a key now may read its history, too.
void RightsClient::CheckMayHear(SimMember& member, const mvccpb::KeyValue& pair) const {
  const auto may = readable_.find(pair.mod_revision());
  if (may == readable_.end() || may->second || !member.up()) return;
  if (MayUse(member.node().access(), pair.key(), false)) return;
  cluster_.truth().Violated(absl::StrCat("a watcher heard of revision ", pair.mod_revision(),
                                         " of ", pair.key(),
                                         " although no right allows it there in the log"));
}

}  // namespace keelson::sim
