#include "cluster/compose/circle.h"

#include <map>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace keelson::compose {
namespace {

// A service on the way, with how many of its dependencies were followed.
struct Step {
  std::string name;
  size_t followed = 0;
};

const Node::Members& DependenciesOf(const Node& services, const std::string& name) {
  static const auto* const none = new Node::Members;
  const Node* const service = services.Find(name);
  const Node* const all = service == nullptr ? nullptr : service->Find("depends_on");
  return all == nullptr ? *none : all->members;
}

// The names from `name` on, which the way has come back to.
std::string Circle(const std::vector<Step>& way, const std::string& name) {
  std::vector<std::string> names;
  for (const Step& step : way) {
    if (!names.empty() || step.name == name) names.push_back(step.name);
  }
  names.push_back(name);
  return absl::StrJoin(names, " -> ");
}

}  // namespace

void CheckCircles(const Node& services, Findings* findings) {
  enum class Seen { kNo, kOnTheWay, kDone };
  std::map<std::string, Seen> seen;
  for (const auto& [first, service] : services.members) {
    if (seen[first] != Seen::kNo) continue;
    std::vector<Step> way = {{first}};
    seen[first] = Seen::kOnTheWay;
    while (!way.empty()) {
      const Node::Members& dependencies = DependenciesOf(services, way.back().name);
      if (way.back().followed == dependencies.size()) {
        seen[way.back().name] = Seen::kDone;
        way.pop_back();
        continue;
      }
      const auto& [next, how] = dependencies[way.back().followed++];
      if (seen[next] == Seen::kOnTheWay) {
        return findings->Wrong(
            how, absl::StrCat("the dependencies of services form a cycle: ", Circle(way, next)));
      }
      if (seen[next] == Seen::kDone) continue;
      seen[next] = Seen::kOnTheWay;
      way.push_back({next});
    }
  }
}

}  // namespace keelson::compose
