#include "cluster/schedule/make_way.h"

#include <map>
#include <utility>

#include "cluster/schedule/movable.h"
#include "cluster/schedule/smallest_set.h"

namespace keelson::schedule {
namespace {

class Seeker {
 public:
  Seeker(const model::ClusterView& view, const Placement& placement, const std::string& app,
         int64_t below)
      : view_(view), placement_(placement), app_(app), below_(below) {}

  // Those on `host` that may go, with what it costs: first of all how many they are.
  std::vector<Leaver> LeaversOn(const std::string& host, std::vector<model::ContainerName>* names) {
    constexpr double kPriority = 0.001;
    std::vector<Leaver> leavers;
    const auto& containers = view_.containers();
    for (auto at = containers.lower_bound({host, ""});
         at != containers.end() && at->first.host == host; ++at) {
      if (!at->second.allocation || !MayGo(*at->second.allocation)) continue;
      const Room room = placement_.tally().RoomOf(at->first);
      if (room == Room()) continue;
      const int64_t priority = PriorityOf(*at->second.allocation);
      leavers.push_back({room, 1 + kPriority * static_cast<double>(priority)});
      names->push_back(at->first);
    }
    return leavers;
  }

 private:
  int64_t PriorityOf(const model::Allocation& one) const {
    return placement_.priorities().Of(one.app, one.service);
  }

  bool MayGo(const model::Allocation& one) {
    if (one.app == app_ || one.slot == 0 || PriorityOf(one) > below_) return false;
    const auto [known, is_new] = free_.try_emplace(one.app);
    const auto app = view_.apps().find(one.app);
    if (is_new && app != view_.apps().end()) known->second = FreeServices(app->second);
    return known->second.contains(one.service);
  }

  const model::ClusterView& view_;
  const Placement& placement_;
  const std::string& app_;
  const int64_t below_;
  std::map<std::string, std::map<std::string, Service>> free_;  // by application
};

}  // namespace

Way WayFor(const model::ClusterView& view, Placement& placement, const std::string& app,
           const Service& service, const std::string& must, const Placement::Replaced& replaced) {
  constexpr int64_t kLessImportant = 10;
  const int64_t below = placement.priorities().Of(app, service.name) - kLessImportant;
  if (placement.priorities().lowest() > below) return {};
  Seeker seeker(view, placement, app, below);
  const std::vector<bool> open = placement.Open(app, service, replaced);
  const Tally& tally = placement.tally();
  Way best;
  double least = 0;
  for (size_t host = 0; host < open.size(); ++host) {
    if (!open[host] || (!must.empty() && tally.NameOf(host) != must)) continue;
    Room lacking = Room::Needed(service.cpus, service.memory);
    lacking -= tally.table().FreeOn(host);
    std::vector<model::ContainerName> names;
    const LeaverSet set = SmallestSet(lacking, tally.table().use(host).capacity,
                                      seeker.LeaversOn(tally.NameOf(host), &names));
    if (set.chosen.empty() || (!best.host.empty() && set.cost >= least)) continue;
    least = set.cost;
    best = {tally.NameOf(host), {}};
    for (const size_t index : set.chosen) best.leaving.push_back(names[index]);
  }
  return best;
}

}  // namespace keelson::schedule
