#include "cluster/jobs/leader.h"

namespace keelson::jobs {
namespace {

agent::Background WriteSchedules(const FindZone& zones, const agent::Leadership& leader) {
  std::vector<client::Future<client::TxnResult>> writes;
  for (const Change& change : DecideSchedules(leader.view(), leader.now(), zones)) {
    writes.push_back(leader.Commit(TxnOf(change, leader.view())));
  }
  // The view shows what has become of a write, and the next round decides again.
  for (auto& write : writes) KEELSON_AWAIT(std::move(write));
}

}  // namespace

std::optional<absl::TimeZone> SystemZone(const std::string& name) {
  absl::TimeZone zone;
  return absl::LoadTimeZone(name, &zone) ? std::optional(zone) : std::nullopt;
}

agent::Background RunSchedules(const agent::LeaderContext& context, FindZone zones) {
  return RunDuty(context, absl::Milliseconds(500),
                 std::bind_front(WriteSchedules, std::move(zones)));
}

}  // namespace keelson::jobs
