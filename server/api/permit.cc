#include "server/api/permit.h"

#include <string>
#include <utility>

#include "server/access/auth_errors.h"
#include "server/call/call.h"
#include "server/node/node.h"
#include "server/seams/beside.h"

namespace keelson::server {
namespace {

// What a check may take on the loop before it goes on beside it.
constexpr storage::SliceBudget kOnLoop{.max_keys = 256, .max_bytes = 64 << 10, .max_micros = 500};
constexpr storage::SliceBudget kBesideIt{.max_keys = 0, .max_bytes = 0, .max_micros = 0};

// Walks the keys of leases, and ends at the first that is not allowed.
class LeaseWalk {
 public:
  LeaseWalk(storage::ReadViewPtr view, std::vector<int64_t> leases, KeySet allowed)
      : view_(std::move(view)), leases_(std::move(leases)), allowed_(std::move(allowed)) {}

  // Whether it is done; `status` then tells.
  bool Step(const storage::SliceBudget& budget) {
    while (status_.ok() && (cursor_ != nullptr || !leases_.empty())) {
      if (cursor_ == nullptr) {
        cursor_ = view_->LeaseKeys(leases_.back());
        leases_.pop_back();
      }
      const absl::Status read = cursor_->Visit(budget, [this](std::string_view key) {
        if (!allowed_.Covers(storage::KeyRange::Single(key))) status_ = errors::PermissionDenied();
      });
      if (!read.ok()) status_ = read;
      if (!cursor_->done()) return !status_.ok();
      cursor_ = nullptr;
      if (budget.max_keys != 0 && !leases_.empty() && ++on_loop_ > kLeasesOnLoop) return false;
    }
    return true;
  }
  const absl::Status& status() const { return status_; }

 private:
  static constexpr int kLeasesOnLoop = 64;

  const storage::ReadViewPtr view_;
  std::vector<int64_t> leases_;
  const KeySet allowed_;
  std::unique_ptr<storage::LeaseKeyCursor> cursor_;
  absl::Status status_;
  int on_loop_ = 0;
};

// Adds the keys that only the scheduler leader writes, if the caller is that leader.
void AddKeysOfSchedulerLeader(Node& node, const CallContext& context, KeySet* allowed) {
  const auto caller = node.callers().Recognise(context);
  if (!caller.ok() || caller->role != "manager") return;
  const auto leader = node.View()->Get(kSchedulerKey);
  if (!leader.ok() || *leader == nullptr || (*leader)->value != caller->identity) return;
  allowed->Add(
      KeysOfHost(caller->identity, caller->role, /*places=*/true, cluster_keys::kAnyVersion)
          .writes);
}

}  // namespace

absl::Status CheckCaller(Node& node, const CallContext& context,
                         absl::FunctionRef<absl::Status(const Judge&)> ask) {
  if (!node.access().enabled()) return absl::OkStatus();
  const auto caller = node.callers().Recognise(context);
  if (!caller.ok()) return caller.status();
  return ask(Judge(node.access(), *caller));
}

void WhenLeasesChecked(Node& node, const Lifetime& owner, const std::shared_ptr<Call>& call,
                       std::vector<int64_t> leases, LeaseUse use,
                       std::function<void(const absl::Status&)> done) {
  std::optional<KeySet> allowed;  // none: all
  const absl::Status status = CheckCaller(node, call->context(), [&](const Judge& judge) {
    absl::Status refusal;
    const KeySet* const keys = judge.AllowedKeys(use == LeaseUse::kWrite, &refusal);
    if (keys == nullptr) return refusal;
    allowed = *keys;
    // What a host has claimed is on its lease.
    if (judge.IsHost()) {
      allowed->Add(ClaimsOfHosts(cluster_keys::kAnyVersion));
      AddKeysOfSchedulerLeader(node, call->context(), &*allowed);
    }
    return refusal;
  });
  const auto everything = storage::KeyRange::From(std::string_view("\0", 1));
  if (!status.ok() || !allowed || allowed->Covers(everything)) return done(status);
  const auto walk =
      std::make_shared<LeaseWalk>(node.View(), std::move(leases), *std::move(allowed));
  if (walk->Step(kOnLoop)) return done(walk->status());
  RunBeside(
      node.runner(), Runner::Lane::kRead, owner,
      [walk] {
        while (!walk->Step(kBesideIt)) {
        }
      },
      [walk, done = std::move(done)] { done(walk->status()); });
}

}  // namespace keelson::server
