#include "tests/hosts/one_at_most.h"

#include "absl/strings/str_cat.h"
#include "cluster/drivers/engine/container.h"

namespace keelson::sim {

OneAtMost::OneAtMost(SimCluster& cluster, const Rules& rules,
                     const std::vector<std::unique_ptr<SimHost>>& hosts)
    : cluster_(cluster), rules_(rules), hosts_(hosts) {
  Check();
}

void OneAtMost::Check() {
  constexpr std::chrono::milliseconds kOften{50};
  cluster_.world().After(kOften, [this] { Check(); });
  std::map<std::string, std::string> owners;
  for (const auto& host : hosts_) {
    if (host->has_power()) CheckHost(*host, &owners);
  }
}

void OneAtMost::CheckHost(const SimHost& host, std::map<std::string, std::string>* owners) {
  constexpr std::chrono::milliseconds kAtOnce{1100};
  for (const auto& [id, container] : host.engine().containers()) {
    const JsonValue& labels = *container.body.Find("Labels");
    if (labels.TextOf(engine::kFenceLabel).empty()) continue;
    const std::string slot = labels.TextOf(engine::kSlotLabel);
    const std::string name = absl::StrCat(host.name(), " ", id);
    if (container.status != "running") {
      overdue_.erase(name);  // it may be started again
      continue;
    }
    if (host.Overdue().contains(id)) {
      const auto [since, is_new] = overdue_.emplace(name, cluster_.world().now());
      if (cluster_.world().now() - since->second < kAtOnce) continue;
      rules_.Broken(absl::StrCat(slot, " runs on ", host.name(), ", which may have lost it"));
    }
    overdue_.erase(name);
    const auto [other, is_first] = owners->emplace(slot, host.name());
    if (is_first) continue;
    rules_.Broken(absl::StrCat(slot, " runs on ", other->second, " and on ", host.name()));
  }
}

}  // namespace keelson::sim
