// What the records, the hosts and the allocations say about each volume, kept up to date with the
// view. Controllers ask this index, so a decision never waits for a record to be written.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"

namespace keelson::schedule {

class VolumeIndex {
 public:
  // `view` outlives it.
  explicit VolumeIndex(const model::ClusterView& view) : view_(view) { Refresh(); }

  // Reads the view's changes, and takes back what Add() did. Call it before any question.
  void Refresh();
  // Counts an allocation that is about to be written.
  void Add(const model::Allocation& allocation);
  // Returns the volumes whose state may have changed since the last call.
  std::set<std::string> TakeChanged();
  // Changes whenever any answer may.
  uint64_t version() const { return version_; }

  bool empty() const { return entries_.empty(); }
  // The newest of the record and the hosts' reports. Of several proposals, the first one counts.
  std::optional<model::Volume> Reported(const std::string& name) const;
  // The same, unless an allocation is about to begin a later generation.
  std::optional<model::Volume> Newest(const std::string& name) const;
  // The hosts that have data of this name, whether it is valid or not.
  std::set<std::string> HostsWithCopy(const std::string& name) const;
  // Whether the copy on `host` is that of a global service, which has its own on each host.
  bool IsGlobalCopy(const std::string& name, const std::string& host) const;
  // Whether a container has used the copy on `host`. Any other copy was made by a user.
  bool HasUsedCopy(const std::string& name, const std::string& host) const;
  // Whether a host lists a copy, or reports an entry that does not have the removal of the volume.
  bool IsRemembered(const std::string& name) const;
  // The allocations that mount the volume. Those of global services do not count.
  std::map<model::TaskId, model::SlotId> UsersOf(const std::string& name) const;

  // The targets of the anonymous volumes that containers of `slot` have had.
  std::vector<std::string> AnonymousTargetsOf(const model::SlotId& slot) const;
  // The names of the host paths that containers of `app` have written to.
  std::vector<std::string> HostPathsOf(const model::AppId& app) const;

 private:
  struct Use {
    model::SlotId slot = {};
    std::optional<model::Volume> begins = {};  // The generation that the allocation starts.
    model::NewVolume permission = {};
  };
  struct Entry {
    std::set<std::string> hosts = {};  // Whose reports name the volume.
    std::map<model::TaskId, Use> uses = {};
  };

  void ReadAll();
  void ReadHost(const std::string& host);
  void ReadTask(const model::TaskId& id);
  void Count(const model::Allocation& allocation);
  // Marks the volume as changed, and drops its entry if nothing mentions it any longer.
  void Touch(const std::string& name);
  const model::HostInfo* InfoOf(const std::string& host) const;
  const model::Volume* ReportOf(const std::string& name, const std::string& host) const;
  std::vector<std::string> NamesWith(const std::string& prefix) const;

  const model::ClusterView& view_;
  model::ChangeLog::Mark mark_;
  uint64_t version_ = 0;
  std::map<std::string, Entry> entries_;
  std::map<std::string, std::set<std::string>> of_host_;
  std::map<model::TaskId, std::set<std::string>> of_task_;
  std::set<model::TaskId> added_;
  std::set<std::string> changed_;
};

}  // namespace keelson::schedule
