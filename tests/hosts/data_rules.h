// What must hold of volumes whatever happens. The rules look at the engines, not at the records:
//
// - A new container runs on the copy that the volume's previous container had, unless a user has
//   asked for a new volume since. Each request counts once. A host that is cut off from the store
//   cannot know of it.
// - No two containers run on one copy.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/hosts/old_backup.h"
#include "tests/hosts/sim_host.h"

namespace keelson::sim {

class DataRules {
 public:
  // All outlive the world's events.
  DataRules(SimCluster& cluster, const Rules& rules,
            const std::vector<std::unique_ptr<SimHost>>& hosts, const OldBackup& backup);

  void NoteRequestForNew(const std::string& volume);

 private:
  struct History {
    std::vector<std::string> copies = {};  // Those that containers have run on; the valid one last.
    size_t requests = 0;
  };

  void Check();
  void CheckHost(const SimHost& host);
  bool IsLeftOverOnLostHost(const SimHost& host,
                            const testing::FakeEngine::Container& container) const;
  void CheckFirstRun(const std::string& volume, const std::string& copy);

  SimCluster& cluster_;
  const Rules& rules_;
  const std::vector<std::unique_ptr<SimHost>>& hosts_;
  const OldBackup& backup_;
  std::map<std::string, History> volumes_;
  std::set<std::string> seen_;  // Containers that have run.
};

}  // namespace keelson::sim
