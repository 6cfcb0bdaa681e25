// Any bytes as changes of users and roles and as requests by any user, applied to a real store.
// What is served must be allowed by the plain model of tests/rights, and what it allows must not be
// denied.
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "server/access/judge.h"
#include "server/apply/validate.h"
#include "tests/apply/fuzz_changes.h"
#include "tests/apply/fuzz_requests.h"
#include "tests/apply/state_machine.h"
#include "tests/rights/rights.h"

namespace keelson::server {
namespace {

using google::protobuf::Message;

constexpr int kMostSteps = 80;
constexpr int kMostReopenings = 1;
constexpr int64_t kMaxTxnOps = 16;
// As in fuzz_kv_requests.cc: making a store takes far longer than a run.
constexpr int kRunsPerStore = 200;

class Run {
 public:
  explicit Run(StateMachine& machine) : machine_(machine) { Clear(); }

  // Else few runs would get so far.
  void SwitchOn() {
    v1::AuthChange root;
    root.mutable_user_add()->set_name("root");
    v1::AuthChange grant;
    grant.mutable_user_grant_role()->set_user("root");
    grant.mutable_user_grant_role()->set_role("root");
    v1::AuthChange on;
    on.mutable_enable();
    for (const v1::AuthChange& change : {root, grant, on}) {
      ApplyAsMember([&](v1::LogEntry& entry) { *entry.mutable_auth_change() = change; });
      rights_.Take(*RequestOf(change));
      if (change.has_user_add()) since_["root"] = machine_.access().revision();
    }
  }

  void Step(FuzzInput& input) {
    caller_.user = NextUser(input);
    const uint64_t now = machine_.access().revision();
    // Mostly recognised just now.
    caller_.revision = now - (input.OneIn(8) ? input.Byte() % now : 0);
    if (input.OneIn(2)) {
      const v1::AuthChange change = NextAuthChange(input);
      const Message* const request = RequestOf(change);
      if (request == nullptr) return;
      *entry_.mutable_auth_change() = change;
      Apply(*request);
    } else {
      const FuzzRequest request = input.Next(machine_.store().revision());
      std::visit([this](const auto& one) { Take(one); }, request);
    }
  }

 private:
  // As whom the model knows the caller: nobody, if the user was made anew since it was recognised.
  std::string KnownAs() const {
    const auto since = since_.find(caller_.user);
    return since != since_.end() && caller_.revision < since->second ? "" : caller_.user;
  }

  rights::Lacks LacksOf(const Message& request) const {
    return rights_.LacksOf(KnownAs(), request, [this] {
      rights::Rights::Attached attached;
      for (const auto& [key, lease] : leases_) attached[lease].push_back(key);
      return attached;
    });
  }

  static void Compare(const absl::Status& status, const rights::Lacks& lacks,
                      const Message& request) {
    KEELSON_CHECK(!status.ok() || lacks.empty(), "what is served is allowed");
    const bool denied = status.code() == absl::StatusCode::kPermissionDenied;
    KEELSON_CHECK(!denied || !lacks.empty() || rights::NamesNoKeys(request),
                  "what is allowed is not denied");
  }

  // entry_ has the request.
  void Apply(const Message& request) {
    entry_.mutable_caller()->set_user(caller_.user);
    entry_.mutable_caller()->set_revision(caller_.revision);
    const rights::Lacks lacks = LacksOf(request);
    std::vector<storage::Change> changes;
    const ApplyResult result = machine_.ApplyEntry(entry_, &changes);
    entry_.Clear();
    for (const storage::Change& change : changes) {
      const std::string key(change.now->key);
      leases_.erase(key);
      if (!change.deleted && change.now->lease != 0) leases_[key] = change.now->lease;
    }
    Compare(result.status, lacks, request);
    if (!result.status.ok()) return;
    rights_.Take(request);
    if (const auto* add = dynamic_cast<const etcdserverpb::AuthUserAddRequest*>(&request)) {
      since_[add->name()] = machine_.access().revision();
    }
    using ChangePassword = etcdserverpb::AuthUserChangePasswordRequest;
    if (const auto* change = dynamic_cast<const ChangePassword*>(&request)) {
      since_[change->name()] = machine_.access().revision();
    }
  }

  // Reads do not go through the log.
  void Read(const Message& request, const absl::Status& status) {
    Compare(status, LacksOf(request), request);
  }

  Judge JudgeOfCaller() const {
    const auto next_key = [this](int64_t lease, std::string_view from) {
      std::optional<std::string> next;
      for (const auto& [key, of] : leases_) {
        if (of == lease && key >= from && (!next || key < *next)) next = key;
      }
      return next;
    };
    return Judge(machine_.access(), caller_, {.next_lease_key = next_key});
  }

  void Take(const etcdserverpb::RangeRequest& request) {
    if (Validate(request).ok()) Read(request, JudgeOfCaller().May(request));
  }
  void Take(const etcdserverpb::TxnRequest& request) {
    if (!Validate(request, kMaxTxnOps).ok()) return;
    Read(request, JudgeOfCaller().May(request));
    *entry_.mutable_txn() = request;
    Apply(request);
  }
  void Take(const etcdserverpb::PutRequest& request) {
    if (!Validate(request).ok()) return;
    *entry_.mutable_put() = request;
    Apply(request);
  }
  void Take(const etcdserverpb::DeleteRangeRequest& request) {
    if (!Validate(request).ok()) return;
    *entry_.mutable_delete_range() = request;
    Apply(request);
  }
  void Take(const etcdserverpb::CompactionRequest& request) {
    *entry_.mutable_compact() = request;
    Apply(request);
  }
  void Take(etcdserverpb::LeaseGrantRequest request) {
    if (request.id() == 0) request.set_id(1);
    if (request.ttl() < 1 || request.ttl() > 1000) request.set_ttl(1000);
    *entry_.mutable_lease_grant() = request;
    Apply(request);
  }
  void Take(const etcdserverpb::LeaseRevokeRequest& request) {
    *entry_.mutable_lease_revoke() = request;
    Apply(request);
  }
  void Take(const AlarmSwitch&) {}
  void Take(Reopening) {
    if (++reopenings_ <= kMostReopenings) machine_.Reopen();
  }

  // No users, roles, keys and leases; by a member, who may do everything.
  void Clear() {
    ApplyAsMember([](v1::LogEntry& entry) { entry.mutable_auth_change()->mutable_disable(); });
    const auto users = machine_.access().users();
    for (const auto& user : users) {
      ApplyAsMember([&](v1::LogEntry& entry) {
        entry.mutable_auth_change()->mutable_user_delete()->set_name(user.first);
      });
    }
    const auto roles = machine_.access().roles();
    for (const auto& role : roles) {
      ApplyAsMember([&](v1::LogEntry& entry) {
        entry.mutable_auth_change()->mutable_role_delete()->set_role(role.first);
      });
    }
    std::vector<int64_t> leases;
    const auto status = machine_.store().ForEachLease(
        [&leases](int64_t id, std::string_view) { leases.push_back(id); });
    KEELSON_CHECK(status.ok(), "leases are read");
    for (const int64_t id : leases) {
      ApplyAsMember([id](v1::LogEntry& entry) { entry.mutable_lease_revoke()->set_id(id); });
    }
    ApplyAsMember([](v1::LogEntry& entry) {
      entry.mutable_delete_range()->set_key(std::string(1, '\0'));
      entry.mutable_delete_range()->set_range_end(std::string(1, '\0'));
    });
  }

  template <typename Fill>
  void ApplyAsMember(const Fill& fill) {
    v1::LogEntry entry;
    entry.mutable_caller()->set_member(true);
    fill(entry);
    KEELSON_CHECK(machine_.ApplyEntry(entry).status.ok(), "a member may do everything");
  }

  StateMachine& machine_;
  rights::Rights rights_;
  Caller caller_;
  v1::LogEntry entry_;
  std::map<std::string, uint64_t> since_;  // by user: from which revision on it is recognised
  std::map<std::string, int64_t> leases_;  // by key
  int reopenings_ = 0;
};

}  // namespace
}  // namespace keelson::server

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  // NOLINTNEXTLINE(google-build-using-namespace): libFuzzer's entry point must be global
  using namespace keelson::server;
  // Never destroyed: RocksDB's own statics go first.
  static auto& machine = *new std::unique_ptr<StateMachine>();
  static int runs = 0;
  if (runs++ % kRunsPerStore == 0) machine = std::make_unique<StateMachine>();
  Run run(*machine);
  FuzzInput input(std::string_view(reinterpret_cast<const char*>(data), size));
  if (input.OneIn(2)) run.SwitchOn();
  for (int i = 0; i < kMostSteps && !input.done(); ++i) run.Step(input);
  return 0;
}
