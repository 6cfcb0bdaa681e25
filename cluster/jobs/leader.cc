#include "cluster/jobs/leader.h"

namespace keelson::jobs {

std::optional<absl::TimeZone> SystemZone(const std::string& name) {
  absl::TimeZone zone;
  return absl::LoadTimeZone(name, &zone) ? std::optional(zone) : std::nullopt;
}

agent::Background RunSchedules(agent::LeaderContext context, FindZone zones) {
  while (true) {
    KEELSON_AWAIT(context.Sleep(absl::Milliseconds(500)));
    const std::optional<int64_t> fence = context.host.scheduler_fence();
    if (!fence) continue;
    std::vector<client::Future<client::TxnResult>> writes;
    for (const Change& change : DecideSchedules(context.view(), context.now(), zones)) {
      writes.push_back(context.Commit(TxnOf(change, context.view()), *fence));
    }
    // The view shows what has become of a write, and the next round decides again.
    for (auto& write : writes) KEELSON_AWAIT(std::move(write));
  }
}

}  // namespace keelson::jobs
