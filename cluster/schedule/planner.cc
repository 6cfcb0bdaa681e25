#include "cluster/schedule/planner.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "cluster/schedule/reconciler.h"
#include "cluster/schedule/volumes.h"

namespace keelson::schedule {
namespace {

// In CPUs; 4 GiB of memory count as one.
double LargestOf(const model::AppView& app) {
  constexpr double kMemory = 1.0 / (int64_t{4} << 30);
  double largest = 0;
  const model::ApplicationSpec* const application = app.application();
  if (application == nullptr) return largest;
  for (const auto& [name, spec] : application->services) {
    const Load load = LoadOf(*spec);
    largest = std::max(largest, load.cpus + kMemory * static_cast<double>(load.memory));
  }
  return largest;
}

}  // namespace

bool Planner::ReadChanges() {
  std::set<std::string> hosts;
  const bool complete = view_.changes().Read(&mark_, [&](const model::ChangeLog::Entry& entry) {
    if (const auto* const app = std::get_if<model::AppId>(&entry)) due_.insert(*app);
    if (const auto* const host = std::get_if<model::ChangeLog::HostName>(&entry)) {
      hosts.insert(host->name);
    }
  });
  const bool has_owners = view_.records().Find<model::OwnershipState>({}) != nullptr;
  if (std::exchange(has_owners_, has_owners) != has_owners || !complete) {
    asked_.clear();
    due_.clear();
    for (const auto& [app, records] : view_.apps()) due_.insert(app);
    // An application may have tasks and no records.
    for (const auto& [app, tasks] : view_.tasks_by_app()) due_.insert(app);
    for (const auto& [app, ports] : view_.resources().ports_by_app()) due_.insert(app);
    for (const auto& [number, address] : view_.resources().addresses()) due_.insert(address.app);
    for (const auto& [key, claims] : view_.records().Of<model::Claims>()) due_.insert(claims.app);
    for (const auto& [key, share] : view_.records().Of<model::Share>()) due_.insert(share.owner);
    return false;
  }
  for (const std::string& host : hosts) {
    for (const auto* const task : view_.TasksOn(host)) {
      if (const model::SlotId* const slot = task->second.slot()) due_.insert(slot->app());
    }
  }
  return hosts.empty();
}

std::vector<Action> Planner::DecideVolumes() {
  VolumeIndex& index = placement_.volumes();
  for (const std::string& name : index.TakeChanged()) {
    due_volumes_.insert(name);
    if (const auto volume = index.Newest(name)) due_.insert(volume->owner.app());
    for (const auto& [task, slot] : index.UsersOf(name)) due_.insert(slot.app());
  }
  std::vector<Action> actions;
  // A volume stays due until the view has its record, because the action may never be written.
  for (const std::string& name : std::exchange(due_volumes_, {})) {
    std::optional<Action> action = ReconcileVolumeRecord(name, view_, index);
    // The record of a removed volume also depends on tasks and releases, which the index ignores.
    const auto record = view_.resources().volumes().find(name);
    const bool is_removed = record != view_.resources().volumes().end() && record->second.removed;
    if (action || is_removed) due_volumes_.insert(name);
    if (action) actions.push_back(*std::move(action));
  }
  return actions;
}

Decision Planner::Decide(model::Millis now, size_t enough) {
  placement_.Refresh();
  ReadChanges();
  Decision decision{.actions = DecideVolumes()};
  for (const auto& [app, time] : run_again_at_) {
    if (time <= now) due_.insert(app);
  }
  std::set<model::AppId> apps = due_;
  for (const auto& [app, version] : asked_) apps.insert(app);
  order_ = InOrder(apps);
  std::reverse(order_.begin(), order_.end());
  keys_.clear();
  addresses_.clear();
  decision.Append(DecideSome(now, enough));
  return decision;
}

Decision Planner::Continue(model::Millis now, size_t enough) {
  std::set<model::AppId> changed = std::exchange(due_, {});
  if (!ReadChanges()) order_.clear();
  due_.swap(changed);
  due_.insert(changed.begin(), changed.end());
  Decision decision = DecideSome(now, enough);
  // Placement reads these changes only in the next decision.
  due_.merge(changed);
  return decision;
}

Decision Planner::DecideSome(model::Millis now, size_t enough) {
  Decision decision;
  while (!order_.empty() && decision.actions.size() < enough) {
    const model::AppId app = std::move(order_.back());
    order_.pop_back();
    const auto asked = asked_.find(app);
    const bool unchanged = asked != asked_.end() && asked->second == placement_.version();
    if (unchanged && !due_.contains(app)) continue;
    // A transaction may change a key only once, so the first action wins: a container can be
    // preempted while its own application changes it.
    for (Action& action : DecideFor(app, now)) {
      if (keys_.insert(KeyOf(action)).second) decision.actions.push_back(std::move(action));
    }
  }
  for (const auto& [app, time] : run_again_at_) decision.RunAgainAt(time);
  return decision;
}

std::vector<model::AppId> Planner::InOrder(const std::set<model::AppId>& apps) {
  std::vector<std::tuple<int64_t, double, model::AppId>> order;
  for (const model::AppId& app : apps) {
    if (due_.contains(app)) {
      const auto found = view_.apps().find(app);
      sizes_[app] = found != view_.apps().end() ? LargestOf(found->second) : 0;
    }
    order.emplace_back(-placement_.priorities().Of(app), -sizes_[app], app);
  }
  std::sort(order.begin(), order.end());
  std::vector<model::AppId> sorted;
  sorted.reserve(order.size());
  for (auto& [priority, size, app] : order) sorted.push_back(std::move(app));
  return sorted;
}

std::vector<Action> Planner::DecideFor(const model::AppId& app, model::Millis now) {
  due_.erase(app);
  asked_.erase(app);
  run_again_at_.erase(app);
  if (!view_.apps().contains(app) && !view_.tasks_by_app().contains(app) &&
      !view_.resources().ports_by_app().contains(app) &&
      view_.resources().AddressesOf(app).empty() &&
      view_.records().Find<model::Claims>({app.str()}) == nullptr &&
      placement_.claims().SharesOf(app).empty()) {
    sizes_.erase(app);
    plans_.Forget(app);
    return {};
  }
  const uint64_t questions = placement_.questions();
  Decision decision = Reconcile(app, view_, placement_, plans_, addresses_, now);
  if (placement_.questions() != questions) asked_[app] = placement_.version();
  if (decision.run_again_at) {
    KEELSON_CHECK(*decision.run_again_at > now, "a controller asks to run again in the future");
    run_again_at_[app] = *decision.run_again_at;
  }
  // The actions may never be written.
  if (!decision.actions.empty()) due_.insert(app);
  return std::move(decision.actions);
}

}  // namespace keelson::schedule
