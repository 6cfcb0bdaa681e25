// Decides which allocations this host is to run, and keeps the result in its local state.
//
// Normally these are the allocations that the store lists for the host. A store that was restored
// or reset lacks some of them, which is not a request to stop anything. Such an orphaned allocation
// stays until the store has listed it again and then deleted it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "cluster/agent/agent_log.h"
#include "cluster/agent/saved_file.h"
#include "cluster/agent/tasks/local_state.h"
#include "cluster/model/cluster_view.h"

namespace keelson::agent {

// Loop thread only. Each change is saved shortly afterwards.
class DesiredAllocations {
 public:
  struct Options {
    std::string host = {};
    std::string path = {};
    std::string boot = {};  // the machine's boot id
    AgentLog log = {};
  };

  // Loads the file. If it is missing or unreadable, the state is empty. `workers` and `disk`
  // outlive it.
  DesiredAllocations(const client::EventLoop& loop, engine::Workers& workers, Disk& disk,
                     Options options);

  const LocalState& local() const { return state_; }
  // Whether the machine has rebooted since the file was written.
  bool rebooted() const { return rebooted_; }
  // The allocations that the store lists for this host, but that neither it nor the local state has
  // in a readable form. Their containers must be left alone.
  const AllocationIds& unreadable() const { return unreadable_; }

  void SetSubnet(int64_t subnet);
  void SetRevoked(const std::set<std::string>& keys);
  void SetStatus(const model::AllocationId& id, const std::optional<model::TaskStatus>& status);
  void SetExits(const model::AllocationId& id, const ExitHistory& history);

  // Takes the allocations from a complete view. Returns whether the desired state has changed.
  bool Update(const model::ClusterView& view, const model::StoreEpoch& epoch);

  // Yields once the file has the current state, or the error of the write.
  client::Future<Done> Flush() { return file_.Flush(); }

 private:
  using Listed = std::map<model::AllocationId, const model::Allocation*>;

  void Load();
  void SetEpoch(const model::StoreEpoch& epoch);
  Listed ListedIn(const model::ClusterView& view);
  void AddOrphans(Listed& listed);
  void KeepOffAdoptedData(Listed& listed) const;

  const Options options_;
  LocalState state_;
  AllocationIds unreadable_;
  bool rebooted_ = false;
  SavedFile file_;
};

}  // namespace keelson::agent
