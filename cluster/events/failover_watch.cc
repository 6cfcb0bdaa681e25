#include "cluster/events/failover_watch.h"

#include <cstdlib>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/mirror/controllers/survival.h"

namespace keelson::events {

constexpr model::Millis kForecastInterval = 300'000;

Alerts FailoverWatch::Update(const model::ClusterView& view, model::Millis now) {
  auto earlier = std::exchange(by_primary_, {});
  for (const auto& [key, mirror] : view.records().Of<model::Mirror>())
    by_primary_[mirror.primary] = earlier[mirror.primary];

  const auto due = absl::c_find_if(by_primary_, [now](const auto& one) {
    return std::abs(now - one.second.at) >= kForecastInterval;
  });
  if (due != by_primary_.end()) {
    due->second = {.at = now};
    for (const auto& [service, reason] : mirror::FindBlockedFailovers(view, now, due->first)) {
      model::StoredEvent event{now, service.app, service.ToString(),
                               "could not start after a fail-over", reason};
      event.alert = "failover-blocked";
      due->second.alerts[absl::StrCat("failover-blocked/", event.subject)] = event;
    }
  }

  Alerts all;
  for (const auto& [host, result] : by_primary_)
    all.insert(result.alerts.begin(), result.alerts.end());
  return all;
}

}  // namespace keelson::events
