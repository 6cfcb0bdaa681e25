// Waits for the effect of a stored change: reads the cluster once, and then follows a watch.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "cluster/control/cluster_reader.h"
#include "cluster/status/goals.h"

namespace keelson::control {

using status::Blocked;
using status::GoalState;
using status::Reached;
using status::ReachedIf;
using status::UnderWay;

using OnStep = std::function<void(const std::string&)>;

struct WaitOptions {
  OnStep on_step = {};  // Receives each new one of UnderWay::steps.
  bool needs_scheduler = true;
  bool may_begin_without_quorum = false;
};

// It outlives its futures, and runs one wait at a time.
class ClusterWatch {
 public:
  using Goal = std::function<absl::StatusOr<GoalState>(const model::ClusterView&)>;
  using AsyncGoal = std::function<Future<GoalState>(const model::ClusterView&)>;

  // With `app`, the view is that of ReadAppView, and the records of `app` must be readable.
  explicit ClusterWatch(const Context& context, const std::optional<AppId>& app = std::nullopt)
      : context_(context),
        loop_(context.client),
        reader_(context, app),
        is_narrow_(app.has_value()) {}

  // Calls `goal` on the client's thread after each change, and twice a second without one. Each
  // view is of one revision, and has all writes that ended before the first wait began.
  //
  // Returns the error of `goal` or of its state. Unavailable after 20 s without a scheduler, or
  // without any member. Without a quorum, it lasts for the timeout of the last state, and at least
  // 20 s. The outcome of these errors and of DeadlineExceeded is unknown, since the change may
  // still be carried out.
  Future<Done> WaitFor(Goal goal, WaitOptions options = {});
  Future<Done> WaitFor(AsyncGoal goal, WaitOptions options = {});

  // Brings view() up to date, and returns how current it is. Without a quorum, the view is that of
  // one member. REQUIRES: WaitFor is never called on this watch.
  Future<client::Freshness> Refresh();

  // The view of the last goal or Refresh. REQUIRES: the store has not failed that call.
  const model::ClusterView& view() const { return reader_.view(); }
  std::shared_ptr<const ClusterSnapshot> Snapshot() { return reader_.Snapshot(); }

  // Makes later views cover the whole cluster.
  void Widen();
  bool is_narrow() const { return is_narrow_; }

 private:
  using Instant = client::EventLoop::Instant;

  Future<Done> Load(absl::Duration quorum_timeout, OnStep on_step);
  void StartWatch(client::WatchOptions options = {});
  Future<Done> CatchUp(int64_t revision);
  Future<Done> Advance();
  Future<Done> SleepUntilNews(Instant until);
  absl::Status CheckScheduler();

  const Context& context_;
  const client::EventLoop loop_;
  ClusterReader reader_;
  bool is_narrow_;
  bool is_loaded_ = false;  // The last Refresh has left a complete view.
  Instant changed_at_;
  Instant scheduler_seen_at_;
  std::function<void()> wake_;                // Ends the present sleep.
  std::unique_ptr<client::Watcher> watcher_;  // Null if the view must be read again.
};

}  // namespace keelson::control
