#include "cluster/control/waits/cluster_watch.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"

namespace keelson::control {
namespace {

using Extent = ClusterReader::Extent;

// Members and managers elect a leader within seconds, but a process may be restarting.
constexpr absl::Duration kOutageTimeout = absl::Seconds(20);
constexpr absl::Duration kWatchRetry = absl::Milliseconds(200);

absl::Status OutageError(const std::string& message) {
  return client::WithOutcome(absl::UnavailableError(message), client::Outcome::kUnknown);
}

absl::Duration QuorumTimeoutOf(const GoalState& state) {
  const auto* const work = std::get_if<UnderWay>(&state);
  return work != nullptr ? std::max(work->timeout, kOutageTimeout) : kOutageTimeout;
}

absl::Status ErrorAfter(const GoalState& state, absl::Duration lasted) {
  if (const auto* const blocked = std::get_if<Blocked>(&state))
    return lasted >= blocked->grace ? Refused(blocked->error) : absl::OkStatus();
  const auto& work = std::get<UnderWay>(state);
  if (lasted < work.timeout) return absl::OkStatus();
  if (!absl::IsDeadlineExceeded(work.error)) return Refused(work.error);
  return client::WithOutcome(work.error, client::Outcome::kUnknown);
}

void ReportNewSteps(const GoalState& before, const GoalState& state, const OnStep& on_step) {
  const auto* const shown = std::get_if<UnderWay>(&before);
  const auto* const work = std::get_if<UnderWay>(&state);
  if (work == nullptr || !on_step) return;
  for (const std::string& step : work->steps) {
    if (shown == nullptr || !absl::c_linear_search(shown->steps, step)) on_step(step);
  }
}

// An idle console takes no events for days. Its watch then ends, and the next refresh reads again.
client::WatchOptions WithSmallBacklog() {
  return {.max_buffered_events = 1000, .overflow = client::WatchOptions::Overflow::kFail};
}

Future<GoalState> EvaluateGoal(const ClusterWatch::Goal& goal, const model::ClusterView& view) {
  co_return goal(view);
}

}  // namespace

Future<Done> ClusterWatch::WaitFor(Goal goal, WaitOptions options) {
  return WaitFor(AsyncGoal(std::bind_front(EvaluateGoal, std::move(goal))), std::move(options));
}

Future<Done> ClusterWatch::WaitFor(AsyncGoal goal, WaitOptions options) {
  GoalState last = ReachedIf(!options.may_begin_without_quorum);
  Instant since = scheduler_seen_at_ = loop_.Now();
  while (true) {
    if (watcher_ == nullptr) {
      const Instant begun = loop_.Now();
      KEELSON_AWAIT_OK(Load(QuorumTimeoutOf(last), options.on_step));
      // Without the store, no change can advance, and no manager can be elected.
      since += loop_.Now() - begun;
      scheduler_seen_at_ += loop_.Now() - begun;
    }
    if (absl::Status intact = reader_.CheckIntact(view()); !intact.ok()) co_return intact;
    KEELSON_AWAIT_VALUE(state, goal(view()));
    if (std::holds_alternative<Reached>(state)) co_return Done();

    ReportNewSteps(last, state, options.on_step);
    if (std::exchange(last, state) != state) since = loop_.Now();
    absl::Status error = ErrorAfter(state, loop_.Now() - since);
    if (options.needs_scheduler) error.Update(CheckScheduler());
    if (!error.ok()) co_return error;

    // A new read recovers from a compaction and from a restore, and detects a lost quorum.
    KEELSON_AWAIT_RESULT(advanced, Advance());
    if (advanced.ok()) continue;
    watcher_ = nullptr;
    KEELSON_AWAIT_OK(loop_.Sleep(kWatchRetry));
  }
}

void ClusterWatch::Widen() {
  if (std::exchange(is_narrow_, false)) watcher_ = nullptr;
}

Future<Done> ClusterWatch::Load(absl::Duration quorum_timeout, OnStep on_step) {
  const auto extent = is_narrow_ ? Extent::kApp : Extent::kCluster;
  const Instant begun = loop_.Now();
  Instant member_seen_at = begun;
  while (true) {
    KEELSON_AWAIT_RESULT(read, reader_.Load(extent, client::ReadOptions()));
    if (read.ok()) break;
    const absl::Status& error = read.status();
    if (!absl::IsUnavailable(error) && !absl::IsDeadlineExceeded(error) &&
        !absl::IsOutOfRange(error))
      co_return error;
    KEELSON_AWAIT_RESULT(of_one_member, ReadFreshness(context_));
    if (of_one_member.ok()) member_seen_at = loop_.Now();
    if (loop_.Now() - begun >= quorum_timeout || loop_.Now() - member_seen_at >= kOutageTimeout)
      co_return OutageError(absl::StrCat("no quorum of the store responds: ", error.message()));
    if (on_step) std::exchange(on_step, nullptr)("waiting for a quorum of the store");
    KEELSON_AWAIT_OK(loop_.Sleep(kWatchRetry));
  }
  StartWatch();
  co_return Done();
}

void ClusterWatch::StartWatch(client::WatchOptions options) {
  std::vector<client::WatchTarget> targets;
  for (const client::KeyRange& range : reader_.ranges())
    targets.push_back({range, reader_.revision() + 1});
  options.on_available = [this] {
    if (wake_) std::exchange(wake_, nullptr)();
  };
  watcher_ = context_.client.Watch(std::move(targets), std::move(options));
  changed_at_ = loop_.Now();
}

Future<client::Freshness> ClusterWatch::Refresh() {
  KEELSON_AWAIT_VALUE(freshness, ReadFreshness(context_));
  if (!freshness.linearizable) {
    // Each member without a leader refuses a watch, and the client would then avoid it for reads.
    watcher_ = nullptr;
    if (is_loaded_ && freshness.revision == reader_.revision()) co_return freshness;
  }
  is_loaded_ = false;
  const bool was_restored = freshness.revision < reader_.revision();
  if (watcher_ != nullptr && !was_restored) {
    KEELSON_AWAIT_RESULT(caught_up, CatchUp(freshness.revision));
    is_loaded_ = caught_up.ok();
    if (is_loaded_) co_return freshness;
  }

  watcher_ = nullptr;
  KEELSON_AWAIT_OK(reader_.Load(is_narrow_ ? Extent::kApp : Extent::kCluster));
  is_loaded_ = true;
  if (freshness.linearizable) StartWatch(WithSmallBacklog());
  // Another member may have served the second read.
  if (reader_.revision() < freshness.revision) freshness = {};
  co_return freshness;
}

// It advances at least once, because a revoked permission ends the watch without a new revision.
Future<Done> ClusterWatch::CatchUp(int64_t revision) {
  changed_at_ = loop_.Now();
  do {
    KEELSON_AWAIT_OK(Advance());
  } while (reader_.revision() < revision);
  const size_t watched = reader_.ranges().size();
  if (reader_.is_restricted()) KEELSON_AWAIT_OK(reader_.AddPermittedApplications());
  if (reader_.ranges().size() != watched) StartWatch(WithSmallBacklog());
  co_return Done();
}

// The targets of a watch deliver one transaction separately, so the view is consistent only at a
// progress mark. A member without a leader sends none.
Future<Done> ClusterWatch::Advance() {
  // Goals that ask the agents depend on effects that follow a change closely.
  // A timer drops half a nanosecond, so virtual time would never reach such an instant.
  const absl::Duration pause = absl::Floor((loop_.Now() - changed_at_) / 2, absl::Milliseconds(1));
  Instant ask_at = loop_.Now() + std::clamp(pause, absl::Milliseconds(20), absl::Milliseconds(500));
  Instant heard_at = loop_.Now();
  bool has_asked = false;
  while (true) {
    const auto batch = watcher_->Next(absl::ZeroDuration());
    if (batch.ok()) {
      if (batch->is_progress()) {
        reader_.set_revision(batch->header.revision);
        co_return Done();
      }
      for (const client::WatchEvent& event : batch->events) reader_.Apply(event);
      heard_at = changed_at_ = loop_.Now();
      if (!has_asked) ask_at = heard_at;
      continue;
    }
    if (!absl::IsDeadlineExceeded(batch.status()) || loop_.Now() - heard_at > absl::Seconds(4))
      co_return batch.status();
    if (loop_.Now() >= ask_at) {
      watcher_->RequestProgress();  // A member ignores the request while the watch catches up.
      has_asked = true;
      ask_at = loop_.Now() + absl::Milliseconds(100);
    }
    KEELSON_AWAIT_OK(SleepUntilNews(ask_at));
  }
}

Future<Done> ClusterWatch::SleepUntilNews(Instant until) {
  Future<Done> sleep = loop_.Sleep(std::max(until - loop_.Now(), absl::ZeroDuration()));
  wake_ = sleep.Canceller();
  KEELSON_AWAIT_RESULT(slept, std::move(sleep));
  const bool was_woken = std::exchange(wake_, nullptr) == nullptr;
  if (was_woken) co_return Done();
  co_return slept;
}

absl::Status ClusterWatch::CheckScheduler() {
  if (view().scheduler()) scheduler_seen_at_ = loop_.Now();
  const absl::Duration absent = loop_.Now() - scheduler_seen_at_;
  if (view().hosts().empty() && absent >= absl::Seconds(5))
    return OutageError("the cluster has no scheduler: no host has joined");
  if (absent < kOutageTimeout) return absl::OkStatus();
  return OutageError("the cluster has no scheduler: no host with the role manager runs kvagent");
}

}  // namespace keelson::control
