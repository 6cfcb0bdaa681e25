#include "cluster/agent/tasks/exclusive_locks.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "cluster/agent/mutants.h"
#include "cluster/model/keys.h"

namespace keelson::agent {

bool IsExclusive(const model::Allocation& allocation) {
  return !allocation.slot.is_global() && allocation.spec->exclusive;
}

ExclusiveLocks::ExclusiveLocks(const client::Client& client, Disk& disk, Options options)
    : client_(client), loop_(client), disk_(disk), options_(std::move(options)) {}

client::LeaseKeeperOptions ExclusiveLocks::KeeperCallbacks() {
  return {.on_renewed = [this](const auto&) { OnRenewed(); }, .on_lost = [this] { OnLeaseLost(); }};
}

void ExclusiveLocks::Start() {
  guarded_ = net::ReadGuardFile(disk_.Read(options_.guard_file).value_or(""));
  if (guarded_.lease == 0 || guarded_.all.empty()) return;
  keeper_ = client_.leases().KeepAlive(guarded_.lease, KeeperCallbacks());
}

Background ExclusiveLocks::GrantLease() {
  KEELSON_CHECK(keeper_ == nullptr && !granting_, "a host has at most one lease for its locks");
  granting_ = true;
  KEELSON_AWAIT_RESULT(granted, client_.leases().GrantAsync(kTtlSeconds));
  granting_ = false;
  if (!granted.ok()) co_return;
  guarded_.lease = granted->id;
  keeper_ = client_.leases().KeepAlive(*granted, KeeperCallbacks());
  OnRenewed();
}

void ExclusiveLocks::OnRenewed() {
  // The margin covers clock drift, and the time that a loaded kernel needs to kill a container.
  constexpr absl::Duration kMargin = absl::Milliseconds(kTtlSeconds * 1000 / 3);
  if (keeper_ == nullptr) return;
  safe_until_ = absl::ToInt64Milliseconds(loop_.Now() + keeper_->Remaining() - kMargin);
  if (kMutantGuardTooLate) safe_until_ += 1000 * kTtlSeconds;
  for (auto& [id, lock] : guarded_.all) {
    if (lock.until != 0) lock.until = safe_until_;
  }
  if (!guarded_.all.empty()) WriteGuardFileOrWarn();
}

void ExclusiveLocks::OnLeaseLost() {
  safe_until_ = 0;
  guarded_.lease = 0;
  for (auto& [id, lock] : guarded_.all) lock.until = 0;
  WriteGuardFileOrWarn();
  // The keeper must not be destroyed inside its own callback.
  loop_.Post([this] { keeper_.reset(); });
}

bool ExclusiveLocks::IsHeldByAnother(const model::Allocation& allocation) const {
  return std::any_of(guarded_.all.begin(), guarded_.all.end(), [&](const auto& entry) {
    return entry.second.slot == allocation.slot.ToString() && entry.first != allocation.id.str();
  });
}

client::Future<int64_t> ExclusiveLocks::Acquire(model::Allocation allocation) {
  constexpr absl::Duration kRetryDelay = absl::Milliseconds(300);
  KEELSON_CHECK(IsExclusive(allocation), "only exclusive containers have locks");
  if (kMutantLockNotTaken) co_return 1;
  while (options_.is_desired(allocation.id)) {
    const int64_t lease = guarded_.lease;
    if (lease == 0 || safe_until_ <= NowMillis()) {
      if (keeper_ == nullptr && !granting_) scope_.Spawn(GrantLease());
    } else if (!IsHeldByAnother(allocation)) {
      // The file comes first: the next agent must know every lock that the lease may hold.
      net::Guarded& lock = guarded_.all[allocation.id.str()];
      if (lock.until == 0) lock = {.slot = allocation.slot.ToString(), .until = safe_until_};
      if (absl::Status written = WriteGuardFile(); !written.ok()) co_return written;
      KEELSON_AWAIT_RESULT(token, TryLock(allocation.slot));
      if (token.ok() && lease == guarded_.lease) co_return *token;
    }
    KEELSON_AWAIT(loop_.Sleep(kRetryDelay));
  }
  co_return absl::CancelledError("the allocation was removed from this host");
}

client::Future<int64_t> ExclusiveLocks::TryLock(model::SlotId slot) {
  const std::string key = model::ExclusiveKey(slot);
  const int64_t lease = guarded_.lease;
  KEELSON_CHECK(lease != 0, "a lock without a lease would never expire");
  client::Txn txn;
  txn.If(client::Compare::CreateRevision(key).Equals(0))
      .Then(client::Op::Put(key, options_.host, {.lease = lease}))
      .Else(client::Op::Get(client::KeyRange::Key(key)));
  KEELSON_AWAIT_VALUE(result, client_.kv().CommitAsync(txn));
  if (result.succeeded) co_return result.header.revision;
  const auto* const held = std::get_if<client::GetResult>(&result.responses.front());
  if (held == nullptr || held->kvs.empty() || held->kvs.front().lease != lease) {
    co_return absl::UnavailableError("another host holds the lock");
  }
  co_return held->kvs.front().create_revision;
}

absl::Status ExclusiveLocks::Guard(const model::AllocationId& id, const std::string& container) {
  if (kMutantLockNotTaken) return absl::OkStatus();
  const auto lock = guarded_.all.find(id.str());
  if (lock == guarded_.all.end() || lock->second.until <= NowMillis()) {
    return absl::AbortedError("the exclusive lock may have expired");
  }
  lock->second.container = container;
  return WriteGuardFile();
}

void ExclusiveLocks::RetainOnly(const std::set<model::AllocationId>& ids) {
  bool erased = false;
  for (auto entry = guarded_.all.begin(); entry != guarded_.all.end();) {
    const auto current = entry++;
    const auto& [id, lock] = *current;
    if (ids.contains(model::AllocationId(id))) continue;
    const auto slot = model::SlotId::Parse(lock.slot);
    if (lock.until == 0 || !slot) {
      guarded_.all.erase(current);
      erased = true;
    } else if (releasing_.insert(id).second) {
      scope_.Spawn(Release(id, *slot));
    }
  }
  // Otherwise `kvagent net` would keep searching for their containers.
  if (erased) WriteGuardFileOrWarn();
}

Background ExclusiveLocks::Release(std::string id, model::SlotId slot) {
  const std::string key = model::ExclusiveKey(slot);
  client::Txn txn;
  txn.If(client::Compare::Lease(key).Equals(guarded_.lease))
      .Then(client::Op::Delete(client::KeyRange::Key(key)));
  KEELSON_AWAIT_RESULT(result, client_.kv().CommitAsync(txn));
  releasing_.erase(id);
  // With permissions, the store refuses the whole transaction while another host has the key.
  if (!result.ok() && !absl::IsPermissionDenied(result.status())) co_return;
  guarded_.all.erase(id);
  WriteGuardFileOrWarn();
}

absl::Status ExclusiveLocks::WriteGuardFile() {
  const absl::Status status = disk_.WriteUnsynced(options_.guard_file, net::ToText(guarded_));
  // Not FailedPrecondition, which would make the scheduler move the container to another host.
  return status.ok() ? status : absl::InternalError(absl::StrCat("can't write ", status.message()));
}

void ExclusiveLocks::WriteGuardFileOrWarn() {
  if (const absl::Status status = WriteGuardFile(); !status.ok()) {
    options_.log.Warn("can't update the guard file; exclusive containers will be killed", status);
  }
}

}  // namespace keelson::agent
