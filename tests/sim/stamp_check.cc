#include "tests/sim/stamp_check.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"

namespace keelson::sim {
namespace {

std::vector<storage::Stamp> KeptStamps(const storage::ReadView& view, const Truth& truth) {
  std::vector<storage::Stamp> stamps;
  for (int64_t at = std::max<int64_t>(view.compact_revision(), 1); at <= view.revision(); ++at) {
    const auto stamp = view.StampOf(at);
    if (!stamp.ok()) truth.Violated(absl::StrCat("stamp: ", stamp.status().ToString()));
    if (!stamps.empty() && stamp->time_ms < stamps.back().time_ms) {
      truth.Violated(absl::StrCat("the time goes back at revision ", at));
    }
    stamps.push_back(*stamp);
  }
  return stamps;
}

}  // namespace

void CheckStamps(SimCluster& cluster) {
  const Truth& truth = cluster.truth();
  storage::ReadViewPtr first;
  std::vector<storage::Stamp> expected;
  for (SimMember* const member : cluster.Current()) {
    const storage::ReadViewPtr view = member->node().View();
    if (first == nullptr) {
      first = view;
      expected = KeptStamps(*view, truth);
    } else if (view->timeline() != first->timeline() || KeptStamps(*view, truth) != expected) {
      truth.Violated(absl::StrCat(member->name(), " has other times or authors than the others"));
    }
  }
}

}  // namespace keelson::sim
