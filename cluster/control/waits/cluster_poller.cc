#include "cluster/control/waits/cluster_poller.h"

#include <algorithm>
#include <utility>

#include "base/await.h"

namespace keelson::control {
namespace {

// A small cluster is read often, so that a command ends soon after its change has taken effect. A
// large or busy one takes longer to read, and gets longer pauses.
absl::Duration PauseAfter(absl::Duration last_poll) {
  return std::clamp(10 * last_poll, absl::Milliseconds(50), absl::Milliseconds(200));
}

}  // namespace

Future<model::ClusterView> ClusterPoller::Next() {
  if (absl::Status status = CheckScheduler(); !status.ok()) co_return status;
  if (last_read_) KEELSON_AWAIT_OK(context_.Sleep(PauseAfter(Now() - *last_read_)));
  last_read_ = Now();
  KEELSON_AWAIT_RESULT(view, needs_intact_ ? reader_.ReadIntact() : reader_.Read());
  if (absl::IsUnavailable(view.status()) || absl::IsDeadlineExceeded(view.status())) {
    co_return client::WithOutcome(view.status(), client::Outcome::kUnknown);
  }
  if (!view.ok()) co_return view.status();
  has_hosts_ = !view->hosts().empty();
  if (view->scheduler()) {
    no_scheduler_since_.reset();
  } else if (!no_scheduler_since_) {
    no_scheduler_since_ = Now();
  }
  co_return std::move(view);
}

absl::Status ClusterPoller::CheckScheduler() const {
  // Managers elect a scheduler within seconds, but an agent may be restarting.
  const absl::Duration timeout = absl::Seconds(has_hosts_ ? 20 : 5);
  if (!no_scheduler_since_ || Now() - *no_scheduler_since_ < timeout) return absl::OkStatus();
  const absl::Status status = absl::UnavailableError(
      has_hosts_ ? "the cluster has no scheduler: no host with the role manager runs kvagent"
                 : "the cluster has no scheduler: no host has joined");
  return client::WithOutcome(status, client::Outcome::kUnknown);
}

}  // namespace keelson::control
