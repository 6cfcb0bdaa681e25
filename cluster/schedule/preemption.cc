#include "cluster/schedule/preemption.h"

#include <map>

#include "cluster/model/inventory.h"
#include "cluster/schedule/movable.h"
#include "cluster/schedule/smallest_set.h"

namespace keelson::schedule {
namespace {

class Candidates {
 public:
  Candidates(const model::ClusterView& view, const Placement& placement, const model::AppId& app,
             int64_t below)
      : view_(view), placement_(placement), app_(app), below_(below) {}

  // The possible victims on `host`. Their number weighs more in the cost than their priority.
  std::vector<Leaver> LeaversOn(const std::string& host, std::vector<model::TaskId>* names) {
    constexpr double kPriority = 0.001;
    std::vector<Leaver> leavers;
    for (const auto* const at : view_.TasksOn(host)) {
      if (!at->second.allocation || !MayBePreempted(*at->second.allocation)) continue;
      const Capacity room = placement_.usage().CapacityOf(at->first);
      if (room == Capacity()) continue;
      const int64_t priority = PriorityOf(*at->second.allocation);
      leavers.push_back({room, 1 + kPriority * static_cast<double>(priority)});
      names->push_back(at->first);
    }
    return leavers;
  }

 private:
  int64_t PriorityOf(const model::Allocation& one) const {
    return placement_.priorities().Of(one.app(), one.service());
  }

  bool MayBePreempted(const model::Allocation& one) {
    if (one.app() == app_ || one.slot.is_global() || PriorityOf(one) > below_) return false;
    if (!model::AllDataOf(view_, one).empty()) return false;
    const auto [known, is_new] = free_.try_emplace(one.app());
    const auto app = view_.apps().find(one.app());
    if (is_new && app != view_.apps().end()) known->second = FreeServices(app->second);
    return known->second.contains(one.service());
  }

  const model::ClusterView& view_;
  const Placement& placement_;
  const model::AppId& app_;
  const int64_t below_;
  std::map<model::AppId, std::map<std::string, Service>> free_;  // by application
};

}  // namespace

std::optional<Preemption> FindPreemption(const model::ClusterView& view, Placement& placement,
                                         const model::AppId& app, const Service& service,
                                         const std::optional<std::string>& must,
                                         const Placement::Replaced& replaced) {
  constexpr int64_t kLessImportant = 10;
  const int64_t below = placement.priorities().Of(app, service.name) - kLessImportant;
  if (placement.priorities().lowest() > below) return std::nullopt;
  Candidates candidates(view, placement, app, below);
  const std::vector<bool> open = placement.Open(app, service, replaced);
  const UsageIndex& usage = placement.usage();
  std::optional<Preemption> best;
  double least = 0;
  for (size_t host = 0; host < open.size(); ++host) {
    if (!open[host] || (must && usage.NameOf(host) != must)) continue;
    Capacity lacking = Capacity::Needed(service.cpus, service.memory);
    lacking -= usage.table().FreeOn(host);
    std::vector<model::TaskId> names;
    const LeaverSet set = SmallestSet(lacking, usage.table().use(host).capacity,
                                      candidates.LeaversOn(usage.NameOf(host), &names));
    if (set.chosen.empty() || (best && set.cost >= least)) continue;
    least = set.cost;
    best = Preemption{usage.NameOf(host), {}};
    for (const size_t index : set.chosen) best->victims.push_back(names[index]);
  }
  return best;
}

}  // namespace keelson::schedule
