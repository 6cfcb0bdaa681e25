#include "cluster/schedule/smallest_set.h"

#include <algorithm>

namespace keelson::schedule {
namespace {

bool Covers(const Capacity& size, const Capacity& lacking) {
  return size.cpus >= lacking.cpus && size.memory >= lacking.memory;
}

// How much of what is lacking it frees, as a part of the host.
double HelpOf(const Capacity& size, const Capacity& lacking, const Capacity& whole) {
  const auto part = [](int64_t freed, int64_t wanted, int64_t all) {
    if (wanted <= 0 || all <= 0) return 0.0;
    return static_cast<double>(std::min(freed, wanted)) / static_cast<double>(all);
  };
  return part(size.cpus, lacking.cpus, whole.cpus) +
         part(size.memory, lacking.memory, whole.memory);
}

// The most helpful for its cost first, until there is room; then without those that turned out to
// be superfluous.
LeaverSet Together(Capacity lacking, const Capacity& whole, const std::vector<Leaver>& leavers) {
  LeaverSet set;
  std::vector<bool> gone(leavers.size());
  while (!Covers({}, lacking)) {
    double most = 0;
    size_t best = leavers.size();
    for (size_t i = 0; i < leavers.size(); ++i) {
      const double help = gone[i] ? 0 : HelpOf(leavers[i].size, lacking, whole);
      if (help <= most * leavers[i].cost) continue;
      most = help / leavers[i].cost;
      best = i;
    }
    if (best == leavers.size()) return {};
    gone[best] = true;
    lacking -= leavers[best].size;
  }
  for (size_t i = 0; i < leavers.size(); ++i) {
    Capacity without = lacking;
    without += leavers[i].size;
    if (!gone[i]) continue;
    if (Covers({}, without)) {
      lacking = without;
    } else {
      set.chosen.push_back(i);
      set.cost += leavers[i].cost;
    }
  }
  return set;
}

}  // namespace

LeaverSet SmallestSet(const Capacity& lacking, const Capacity& whole,
                      const std::vector<Leaver>& leavers) {
  LeaverSet best = Together(lacking, whole, leavers);
  for (size_t i = 0; i < leavers.size() && !best.chosen.empty(); ++i) {
    if (leavers[i].cost < best.cost && Covers(leavers[i].size, lacking)) {
      best = {{i}, leavers[i].cost};
    }
  }
  return best;
}

}  // namespace keelson::schedule
