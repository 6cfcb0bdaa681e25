#include "kvctl/services/live_sources.h"

#include "absl/time/clock.h"
#include "base/try.h"

namespace keelson::kvctl {

LiveSources::LiveSources(Invocation& invocation, registry::WatchedKeys keys)
    : invocation_(invocation),
      keys_(std::move(keys)),
      listener_(invocation.stop(), [this] { stopped_.Set(); }),
      watcher_(keys_.Watch(invocation.client())) {}

absl::Status LiveSources::Start() {
  const absl::Time deadline = absl::Now() + absl::Seconds(15);
  while (!keys_.is_complete()) {
    KEELSON_TRY(Poll().status());
    if (absl::Now() < deadline) continue;
    return client::WithOutcome(absl::UnavailableError("the store is unreachable, or has no quorum"),
                               client::Outcome::kFailed);
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> LiveSources::Poll(absl::Duration gather) {
  constexpr absl::Duration kWait = absl::Milliseconds(200);
  if (stopped_.Wait(watcher_ == nullptr ? kWait : absl::ZeroDuration()))
    return absl::CancelledError("interrupted");
  bool changed = false;
  for (absl::Time end = absl::Now() + kWait; watcher_ != nullptr && absl::Now() < end;) {
    const auto batch = watcher_->Next(end - absl::Now());
    if (absl::IsDeadlineExceeded(batch.status())) break;
    KEELSON_TRY(batch.status());
    keys_.Apply(*batch);
    if (!std::exchange(changed, true)) end = absl::Now() + gather;
  }
  return changed && keys_.is_complete();
}

}  // namespace keelson::kvctl
