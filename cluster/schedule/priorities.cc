#include "cluster/schedule/priorities.h"

#include <algorithm>
#include <set>

#include "cluster/model/confinement.h"

namespace keelson::schedule {

bool Priorities::Refresh() {
  std::set<model::AppId> apps;
  const bool complete = view_.changes().Read(&mark_, [&](const model::ChangeLog::Entry& entry) {
    if (const auto* const app = std::get_if<model::AppId>(&entry)) apps.insert(*app);
  });
  const bool mattered = !unusual_.empty();
  if (complete) {
    for (const model::AppId& app : apps) Read(app);
  } else {
    unusual_.clear();
    for (const auto& [app, view] : view_.apps()) Read(app);
  }
  return (mattered || !unusual_.empty()) && (!complete || !apps.empty());
}

void Priorities::Read(const model::AppId& app) {
  constexpr int64_t kMax = 100;
  unusual_.erase(app);
  const auto found = view_.apps().find(app);
  if (found == view_.apps().end() || found->second.application() == nullptr) return;
  // The desired release counts here even if admission refuses it.
  const auto* const confinement = view_.records().Find<model::Confinement>({app.str()});
  const bool is_capped = confinement != nullptr && !confinement->allow.contains("x-priority");
  for (const auto& [service, spec] : found->second.application()->services) {
    const int64_t priority =
        std::clamp<int64_t>(spec->priority.value_or(kUsual), 0, is_capped ? kUsual : kMax);
    if (priority != kUsual) unusual_[app][service] = priority;
  }
}

int64_t Priorities::Of(const model::AppId& app, const std::string& service) const {
  const auto found = unusual_.find(app);
  if (found == unusual_.end()) return kUsual;
  const auto priority = found->second.find(service);
  return priority != found->second.end() ? priority->second : kUsual;
}

int64_t Priorities::Of(const model::AppId& app) const {
  int64_t highest = 0;
  const auto found = view_.apps().find(app);
  if (!unusual_.contains(app) || found == view_.apps().end()) return kUsual;
  const model::ApplicationSpec* const application = found->second.application();
  if (application == nullptr) return kUsual;
  for (const auto& [service, spec] : application->services) {
    highest = std::max(highest, Of(app, service));
  }
  return highest;
}

int64_t Priorities::lowest() const {
  int64_t lowest = kUsual;
  for (const auto& [app, services] : unusual_) {
    for (const auto& [service, priority] : services) lowest = std::min(lowest, priority);
  }
  return lowest;
}

}  // namespace keelson::schedule
