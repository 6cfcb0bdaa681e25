#include "cluster/events/failover_watch.h"

#include <cstdlib>
#include <utility>

#include "absl/algorithm/container.h"
#include "cluster/mirror/controllers/survival.h"
#include "cluster/model/mirror.h"

namespace keelson::events {

constexpr model::Millis kForecastInterval = 300'000;

std::map<model::ServiceId, std::string> FailoverWatch::Update(const model::ClusterView& view,
                                                              model::Millis now) {
  auto earlier = std::exchange(by_primary_, {});
  for (const auto& [key, mirror] : view.records().Of<model::Mirror>())
    by_primary_[mirror.primary] = earlier[mirror.primary];

  const auto due = absl::c_find_if(by_primary_, [now](const auto& one) {
    return std::abs(now - one.second.at) >= kForecastInterval;
  });
  if (due != by_primary_.end())
    due->second = {now, mirror::FindBlockedFailovers(view, now, due->first)};

  std::map<model::ServiceId, std::string> all;
  for (const auto& [host, result] : by_primary_)
    all.insert(result.blocked.begin(), result.blocked.end());
  return all;
}

}  // namespace keelson::events
