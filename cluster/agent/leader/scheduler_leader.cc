#include "cluster/agent/leader/scheduler_leader.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <variant>

#include "cluster/model/task_output.h"
#include "cluster/schedule/admission.h"
#include "cluster/schedule/moves.h"
#include "cluster/schedule/reconciler.h"

namespace keelson::agent {
namespace {

constexpr absl::Duration kRetryDelay = absl::Seconds(1);
constexpr absl::Duration kProgressPoll = absl::Milliseconds(100);

// Whether the host has unfinished allocations that could run on another host.
bool HasMovable(const model::ClusterView& view, const std::string& host) {
  for (const auto* const entry : view.TasksOn(host)) {
    const model::Task& task = entry->second;
    if (!task.allocation || task.allocation->slot.is_global()) continue;
    if (!task.status || task.status->phase != model::Phase::kComplete) return true;
  }
  return false;
}

void RemoveStaleOutputs(const model::ClusterView& view, std::vector<schedule::Action>& actions) {
  for (const auto& [name, output] : view.records().Of<model::TaskOutput>()) {
    std::string key = model::KeyFor<model::TaskOutput>(name);
    const std::optional<model::TaskId> task = model::TaskOfOutputKey(key);
    if (!task || !view.tasks().contains(*task))
      actions.push_back({schedule::Write{std::move(key)}, schedule::Cause::kRecordOutdated});
  }
}

}  // namespace

SchedulerLeader::SchedulerLeader(const client::Client& client, ViewCache& cache, Options options)
    : client_(client),
      loop_(client),
      cache_(cache),
      options_(std::move(options)),
      planner_(cache.view()),
      batch_size_(options_.max_batch),
      writer_(client, cache) {}

void SchedulerLeader::SetEligible(bool eligible) {
  eligible_ = eligible;
  Reconcile();
}

void SchedulerLeader::Reconcile() {
  if (!cache_.is_complete() || !eligible_ || busy_) return;
  if (is_leader()) return Schedule();
  if (!cache_.view().scheduler()) scope_.Spawn(Campaign());
}

std::optional<int64_t> SchedulerLeader::Fence() const {
  const bool may_decide = fence_ && eligible_ && cache_.is_complete() && cache_.HasReached(*fence_);
  return may_decide ? fence_ : std::nullopt;
}

void SchedulerLeader::Pause(absl::Duration time) {
  paused_until_ = std::max(paused_until_, loop_.Now() + time);
  round_ = options_.now();
}

void SchedulerLeader::ReconcileWithin(absl::Duration delay) {
  const Instant when = loop_.Now() + delay;
  if (wakes_at_ && *wakes_at_ <= when) return;
  wakes_at_ = when;
  scope_.Spawn(WakeAfter(delay));
}

Background SchedulerLeader::WakeAfter(absl::Duration delay) {
  const std::optional<Instant> when = wakes_at_;
  KEELSON_AWAIT(loop_.Sleep(delay));
  // An earlier timer has replaced this one.
  if (wakes_at_ != when) co_return;
  wakes_at_.reset();
  Reconcile();
}

// The election key has a lease of its own, which is shorter than a host's: nothing is scheduled
// between the leader's death and the end of that lease.
Background SchedulerLeader::Campaign() {
  KEELSON_CHECK(!is_leader() && !busy_, "only an idle candidate campaigns");
  busy_ = true;
  KEELSON_AWAIT_RESULT(granted, client_.leases().GrantAsync(ttl_seconds_));
  if (granted.ok()) {
    client::Txn txn;
    txn.If(client::Compare::CreateRevision(cluster_keys::kScheduler).Equals(0))
        .Then(client::Op::Put(cluster_keys::kScheduler, options_.host, {.lease = granted->id}));
    KEELSON_AWAIT_RESULT(claimed, client_.kv().CommitAsync(txn));
    if (claimed.ok() && claimed->succeeded) BecomeLeader(*granted, claimed->header.revision);
  }
  // An older version may have led meanwhile. The deadline keeps a failing write from stalling the
  // scheduler, and the next round repeats a write whose outcome is unknown.
  const Instant deadline = loop_.Now() + 10 * kRetryDelay;
  while (is_leader() && loop_.Now() < deadline) {
    schedule::Decision missed = schedule::RecordMissedUses(cache_.view());
    if (missed.actions.empty()) break;
    if (const std::optional<int64_t> fence = Fence()) {
      KEELSON_AWAIT(writer_.Write(std::move(missed.actions), *fence, nullptr));
    }
    KEELSON_AWAIT(loop_.Sleep(kProgressPoll));
  }
  busy_ = false;
  if (is_leader()) {
    Reconcile();
  } else {
    // The watch may have reported the next vacancy while this attempt was in progress.
    ReconcileWithin(kRetryDelay);
  }
}

void SchedulerLeader::BecomeLeader(const client::LeaseGrantResult& lease, int64_t fence) {
  static constexpr int64_t kMaxTtlSeconds = 16;
  const auto on_renewed = [this](const client::LeaseRenewResult& renewed) {
    const uint64_t before = std::exchange(raft_term_, renewed.header.raft_term);
    if (before != 0 && before != raft_term_) limiter_.OnStoreLeaderChange(loop_.Now());
  };
  const auto on_lost = [this] {
    // The host may be too busy to renew in time, so its next lease lasts longer.
    ttl_seconds_ = std::min(2 * ttl_seconds_, kMaxTtlSeconds);
    StepDown();
  };
  fence_ = fence;
  round_ = options_.now();
  keeper_ = client_.leases().KeepAlive(lease, {.on_renewed = on_renewed, .on_lost = on_lost});
  endpoints_checked_ = false;
  options_.log.Info("became the scheduler leader");
}

void SchedulerLeader::StepDown() {
  if (!std::exchange(fence_, std::nullopt)) return;
  // The keeper must not be destroyed inside its own callback.
  loop_.Post([keeper = std::exchange(keeper_, nullptr)] {});
  options_.log.Info("stepped down as the scheduler leader");
  ReconcileWithin(kRetryDelay);
}

void SchedulerLeader::LimitFailover() {
  const Instant now = loop_.Now();
  if (std::exchange(host_changes_, cache_.host_changes()) != cache_.host_changes()) {
    without_lease_.clear();
    for (const auto& [name, host] : cache_.view().hosts()) {
      if (!host.live) without_lease_.insert(name);
    }
  }
  std::set<std::string> lost = without_lease_;
  std::erase_if(lost, [this](const std::string& name) { return !HasMovable(cache_.view(), name); });
  limiter_.Update(lost, cache_.view().hosts().size(), now);
  const std::set<std::string>& delayed = limiter_.delayed();
  for (const std::string& name : delayed_) {
    if (!delayed.contains(name)) cache_.SetAwaited(name, false);
  }
  for (const std::string& name : delayed) cache_.SetAwaited(name, true);
  if (!delayed.empty()) ReconcileWithin(std::min(kRetryDelay, limiter_.TimeToNext(now)));
  if (delayed_.empty() && !delayed.empty()) {
    options_.log.Info("failover of lost hosts is rate-limited",
                      JsonObject().Text("reason", limiter_.Reason(now)));
  } else if (!delayed_.empty() && delayed.empty()) {
    options_.log.Info("failover of lost hosts is no longer rate-limited");
  }
  delayed_ = delayed;
}

void SchedulerLeader::Schedule() {
  KEELSON_CHECK(fence_.has_value() && !busy_, "only an idle leader schedules");
  // Changes that arrive during a pause are decided together.
  const Instant begin = loop_.Now();
  if (begin < paused_until_) return ReconcileWithin(paused_until_ - begin);
  // The last writes of the previous leader may not have reached the view yet.
  if (!cache_.HasReached(*fence_)) return ReconcileWithin(kProgressPoll);
  LimitFailover();
  std::vector<schedule::Action> actions = Accept(planner_.Decide(options_.now(), batch_size_));
  for (auto& action : Accept(schedule::ReconcileMoves(cache_.view(), round_, options_.now())))
    actions.insert(actions.begin(), std::move(action));
  for (auto& action : Accept(schedule::RecordExistingUses(cache_.view(), options_.now())))
    actions.push_back(std::move(action));
  RemoveStaleOutputs(cache_.view(), actions);
  if (actions.empty() && !endpoints_checked_) {
    actions = schedule::RepairEndpoints(cache_.view()).actions;
    endpoints_checked_ = actions.empty();
  }
  Throttle(loop_.Now() - begin);
  if (!actions.empty()) scope_.Spawn(Write(std::move(actions), *fence_));
}

// Sets the timer that the decision asks for, and logs the number of allocations for each cause.
std::vector<schedule::Action> SchedulerLeader::Accept(schedule::Decision decision) {
  if (decision.run_again_at) {
    ReconcileWithin(
        absl::Milliseconds(std::max<int64_t>(*decision.run_again_at - options_.now(), 1)));
  }
  std::map<schedule::Cause, int64_t> counts;
  for (const schedule::Action& action : decision.actions) {
    if (std::holds_alternative<schedule::PutAllocation>(action.change) ||
        std::holds_alternative<schedule::DeleteAllocation>(action.change)) {
      ++counts[action.cause];
    }
  }
  JsonObject causes;
  for (const auto& [cause, count] : counts) causes.Int(schedule::CauseName(cause), count);
  if (!counts.empty())
    options_.log.Info("changing allocations", JsonObject().Raw("causes", causes.Done()));
  return std::move(decision.actions);
}

// Leaves the loop enough time to renew the leader's lease.
void SchedulerLeader::Throttle(absl::Duration took) {
  constexpr size_t kMinBatch = 100;
  paused_until_ = loop_.Now() + took;
  if (took > absl::Milliseconds(200)) batch_size_ = std::max(batch_size_ / 2, kMinBatch);
  if (took < absl::Milliseconds(50)) batch_size_ = std::min(batch_size_ * 2, options_.max_batch);
}

FencedWriter::More SchedulerLeader::FurtherActions() {
  constexpr size_t kMaxActions = 4000;  // the view's change log holds somewhat more
  return [this, fence = fence_, paused_until = paused_until_, decided = size_t{0}]() mutable {
    std::vector<schedule::Action> actions;
    // A new pause means that the store was restored or reset.
    const bool valid = cache_.is_complete() && fence_ == fence && paused_until_ == paused_until;
    if (valid && decided < kMaxActions)
      actions = Accept(planner_.Continue(options_.now(), batch_size_));
    decided += actions.size();
    return actions;
  };
}

Background SchedulerLeader::Write(std::vector<schedule::Action> actions, int64_t fence) {
  busy_ = true;
  KEELSON_AWAIT_RESULT(outcome, writer_.Write(std::move(actions), fence, FurtherActions()));
  KEELSON_CHECK(outcome.ok(), "a fenced write always has an outcome");
  busy_ = false;
  if (*outcome == FencedWriter::Outcome::kWritten) {
    Reconcile();
    co_return;
  }
  if (*outcome == FencedWriter::Outcome::kFenced) StepDown();
  ReconcileWithin(kRetryDelay);
}

}  // namespace keelson::agent
