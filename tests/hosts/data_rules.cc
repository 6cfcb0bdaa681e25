#include "tests/hosts/data_rules.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace keelson::sim {

DataRules::DataRules(SimCluster& cluster, const Rules& rules,
                     const std::vector<std::unique_ptr<SimHost>>& hosts, const OldBackup& backup)
    : cluster_(cluster), rules_(rules), hosts_(hosts), backup_(backup) {
  Check();
}

void DataRules::NoteRequestForNew(const std::string& volume) { ++volumes_[volume].requests; }

void DataRules::Check() {
  constexpr std::chrono::milliseconds kOften{50};
  cluster_.world().After(kOften, [this] { Check(); });
  // The engine of a host without power keeps its last state, which may show a new container.
  for (const auto& host : hosts_) CheckHost(*host);
}

void DataRules::CheckHost(const SimHost& host) {
  std::map<std::string, std::string> writers;
  for (const auto& [id, container] : host.engine().containers()) {
    if (container.status != "running") continue;
    for (const std::string& volume : testing::FakeEngine::VolumesOf(container)) {
      const auto [other, is_only] = writers.emplace(volume, container.name);
      if (!is_only) {
        rules_.Broken(absl::StrCat(other->second, " and ", container.name, " both write to ",
                                   volume, " on ", host.name()));
      }
      if (!seen_.insert(absl::StrCat(host.name(), " ", id, " ", volume)).second) continue;
      if (IsLeftOverOnLostHost(host, container)) continue;
      CheckFirstRun(volume, absl::StrCat(host.engine().volumes().at(volume).TextOf("CreatedAt"),
                                         " of ", host.name()));
    }
  }
}

// A host that cannot reach the store starts what it ran before, on the copy that it had then.
bool DataRules::IsLeftOverOnLostHost(const SimHost& host,
                                     const testing::FakeEngine::Container& container) const {
  const model::AllocationId id(container.body.Find("Labels")->TextOf(engine::kAllocationLabel));
  const auto task = rules_.truth().tasks().find({host.name(), id});
  const bool is_allocated = task != rules_.truth().tasks().end() && task->second.allocation;
  return !is_allocated && !rules_.truth().IsLive(host.name());
}

void DataRules::CheckFirstRun(const std::string& volume, const std::string& copy) {
  History& history = volumes_[volume];
  std::vector<std::string>& copies = history.copies;
  if (!copies.empty() && copies.back() == copy)
    return cluster_.Count("containers that found their data");
  // A restored store may ask for a new volume again, and may not hear of the newest copy in time.
  if (backup_.began() && history.requests > 0) return;
  if (std::find(copies.begin(), copies.end(), copy) != copies.end()) {
    rules_.Broken(absl::StrCat("a container starts on an abandoned copy of ", volume, ", ", copy));
  }
  if (copies.size() > history.requests) {
    rules_.Broken(absl::StrCat("a container starts on an empty ", volume, ", ", copy,
                               ", and not on ", copies.back()));
  }
  if (!copies.empty()) cluster_.Count("volumes that started empty on request");
  copies.push_back(copy);
}

}  // namespace keelson::sim
