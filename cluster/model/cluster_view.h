// The typed content of the store's cluster records, updated key by key.
//
// A record that cannot be read is neither treated as deleted nor filled with defaults. The view
// keeps the last readable value, lists the error in unreadable(), and marks the object that the
// record belongs to. Controllers do not act on a marked object.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "cluster/model/allocation.h"
#include "cluster/model/app_records.h"
#include "cluster/model/change_log.h"
#include "cluster/model/host_records.h"
#include "cluster/model/keys.h"
#include "cluster/model/record_tables.h"
#include "cluster/model/resource_view.h"
#include "cluster/model/task_status.h"

namespace keelson::model {

struct HostView {
  std::optional<HostInfo> info = {};
  bool live = false;  // Its agent renews its lease.
  // The host is lost but may return soon, so its containers are not replaced yet.
  bool awaited = false;
  // Set if the probes of other hosts put the blame on this one. See IsolatedHosts.
  std::optional<Condition> isolation = {};
  HostSettings settings = {};
  std::set<RecordKind> unreadable = {};  // The host gets no new containers.

  bool drained() const { return settings.availability == Availability::kDrained; }
};

// A container that is allocated, reported, or both.
struct Task {
  std::optional<Allocation> allocation = {};
  std::optional<TaskStatus> status = {};
  // The deleted allocation of a container that is still reported, if this view has seen it.
  std::shared_ptr<const Allocation> former = {};
  bool has_endpoint = false;
  // The allocation's key exists but cannot be read. The agent must leave the container alone.
  bool unreadable = false;

  // From the allocation, or else from the status. Null if neither names it.
  const SlotId* slot() const;
};

struct AppView {
  std::optional<DesiredState> desired = {};
  std::map<int64_t, Release> releases = {};
  std::map<std::string, Job> jobs = {};
  std::optional<RolloutStatus> status = {};
  std::set<std::string> unreadable = {};  // Keys. The scheduler does not change the application.

  // The application of the desired release. Null if there is none.
  const ApplicationSpec* application() const;
};

// Used by one thread at a time.
class ClusterView {
 public:
  using Tasks = std::map<TaskId, Task>;

  enum class From {
    kWatch,      // In the store's order.
    kSelf,       // The reader's own write, which the watch will deliver again.
    kUnordered,  // The change has no revision, and always applies.
  };

  // Applies the change of `revision`; a null `value` is a deletion. Ignores a change that is older
  // than the known one of that key. Returns the error if the value cannot be read.
  absl::Status Apply(const std::string& key, const std::string* value, int64_t revision,
                     From from = From::kWatch);

  // Applies an allocation that the reader wrote together with its endpoint, without parsing it.
  void ApplyOwn(Allocation allocation, int64_t revision);

  // The store does not record whether a host is awaited; the scheduler leader decides it.
  void SetAwaited(const std::string& host, bool awaited);

  // For a reader that may not read all allocations: endpoints stand in for the missing ones.
  void UseEndpoints() { uses_endpoints_ = true; }

  // Call after the store was restored or reset, since its revisions may now be lower. Returns
  // the revisions by key.
  std::map<std::string, int64_t> ForgetRevisions() { return std::exchange(revisions_, {}); }

  const std::map<std::string, HostView>& hosts() const { return hosts_; }
  const std::map<AppId, AppView>& apps() const { return apps_; }
  const Tasks& tasks() const { return tasks_; }
  // The tasks of one application or one host, in the order of tasks().
  std::vector<const Tasks::value_type*> TasksOf(const AppId& app) const;
  std::vector<const Tasks::value_type*> TasksOn(const std::string& host) const;
  // The applications that have tasks.
  const std::map<AppId, std::set<TaskId>>& tasks_by_app() const { return by_app_; }
  const ResourceView& resources() const { return resources_; }
  const RecordTables& records() const { return records_; }
  // The host of each subnet number.
  const std::map<int64_t, std::string>& subnets() const { return subnets_; }
  // The host whose agent is the scheduler leader.
  const std::optional<std::string>& scheduler() const { return scheduler_; }
  bool IsLive(const std::string& host) const;
  // Whether a live host reports that it cannot reach a peer.
  bool has_failed_probes() const { return !with_failed_probes_.empty(); }

  // By key. Each message names the key and the field.
  const std::map<std::string, absl::Status>& unreadable() const { return unreadable_; }

  // The revision of the newest change.
  int64_t revision() const { return revision_; }
  // The revision of the key's last change, or 0 if the key does not exist. After the reader's own
  // deletion it is that of the deletion, until the watch confirms it.
  int64_t RevisionOf(const std::string& key) const;

  // Lists the changes of hosts(), apps(), tasks() and the volumes.
  const ChangeLog& changes() const { return changes_; }

 private:
  // Returns whether the change is newer than the known one, and remembers its revision.
  bool IsNew(const std::string& key, bool deleted, int64_t revision, From from);
  absl::Status ApplyRecord(const std::string& key, const RecordKey& parsed,
                           const std::string* value);
  absl::Status ApplyToHost(const RecordKey& key, const std::string* value);
  // Call it after the host's information or liveness has changed.
  void UpdateIsolation(const std::string& changed);
  absl::Status ApplyToApp(const std::string& key, const RecordKey& parsed,
                          const std::string* value);
  absl::Status ApplyPort(const std::string& port, const std::string* value);
  absl::Status ApplyAllocation(const TaskId& id, const std::string* value);
  absl::Status ApplyEndpoint(const TaskId& id, const std::string* value);
  absl::Status ApplyTaskStatus(const TaskId& id, const std::string* value);
  // Calls `change` with the task, and updates the index and the change log.
  template <typename Change>
  void ChangeTask(const TaskId& id, Change change);
  void Log(ChangeLog::Entry entry);

  std::map<std::string, HostView> hosts_;
  std::set<std::string> with_failed_probes_;  // The hosts that report one.
  std::map<AppId, AppView> apps_;
  Tasks tasks_;
  std::map<AppId, std::set<TaskId>> by_app_;
  ResourceView resources_;
  RecordTables records_;
  ChangeLog changes_;
  std::map<int64_t, std::string> subnets_;
  std::optional<std::string> scheduler_;
  std::map<std::string, absl::Status> unreadable_;
  // The last revision of each key. That of a key deleted here stays until the watch confirms it.
  std::map<std::string, int64_t> revisions_;
  int64_t revision_ = 0;
  bool uses_endpoints_ = false;
  std::set<TaskId> with_allocation_;  // Only if uses_endpoints_.
};

}  // namespace keelson::model
