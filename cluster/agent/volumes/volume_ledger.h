// What this host knows of volumes: which ones it has, and where the valid copy of each is. The
// ledger is saved in volumes.json and published, so that it outlives a restore of the store, as the
// store's records outlive the host's disk.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/agent/agent_log.h"
#include "cluster/agent/saved_file.h"
#include "cluster/agent/store/host_report.h"
#include "cluster/agent/volumes/restore_guard.h"

namespace keelson::agent {

struct LedgerState {
  std::string host = {};
  // The fields of model::HostInfo with the same names.
  std::vector<std::string> volumes = {};
  std::optional<std::vector<std::string>> other_volumes = {};
  std::map<std::string, model::Volume> volume_records = {};
  // By name and generation: where the file system of each host path was mounted.
  std::map<std::string, std::string> mount_points = {};
  RestoreGuard restore = {};
  model::Origin origin = {};
  friend bool operator==(const LedgerState&, const LedgerState&) = default;
};

// Loop thread only.
class VolumeLedger {
 public:
  struct Parts {  // the references outlive it
    client::EventLoop loop;
    engine::Workers& workers;
    Disk& disk;
    const model::ClusterView& view;
    HostReport& report;
  };
  struct Options {
    std::string host = {};
    std::string path = {};
    std::function<int64_t()> now = {};  // milliseconds since 1970
    AgentLog log = {};
  };

  // Loads the file. If it is missing or unreadable, the store's records take its place.
  VolumeLedger(const Parts& parts, Options options);

  const std::string& host() const { return options_.host; }
  // The newer of this host's entry and the store's record. Ignores proposals, and the copies of
  // global services.
  std::optional<model::Volume> Known(const std::string& name) const;
  // Returns the generation of `name` that `allocation` is to begin, unless that has happened.
  std::optional<int64_t> PendingOf(const model::Allocation& allocation,
                                   const std::string& name) const;
  // Returns this host's entry, or null. One that names another host marks a copy as outdated.
  const model::Volume* EntryOf(const std::string& name) const {
    const auto own = state_.volume_records.find(name);
    return own != state_.volume_records.end() ? &own->second : nullptr;
  }
  // The paths of the host that containers have written to, by the names of their volumes.
  std::map<std::string, std::string> HostPaths() const;
  // Whether the host path `name`, which lies on the file system at `mount_point`, is the one that
  // has the data. A disk that is not mounted leaves a directory of the same name behind.
  bool IsOnItsDisk(const std::string& name, const std::string& mount_point);

  // Notes that a new container is to use `mount`, which exists on this host. Returns whether that
  // proposes a generation, which the scheduler has to accept first.
  bool Propose(const model::Allocation& allocation, const model::DataMount& mount);
  // The same for data that has returned from the trash. REQUIRES: `record.proposed` is set.
  void Propose(const std::string& name, const model::Volume& record) { Put(name, record); }
  // `find` returns the mirror that holds this host's volume of a name, if any does.
  using FindMirror = std::function<std::optional<std::string>(const std::string& name)>;
  void SetFindMirror(FindMirror find) { find_mirror_ = std::move(find); }
  std::optional<std::string> MirrorOf(const std::string& name) const {
    return find_mirror_ ? find_mirror_(name) : std::nullopt;
  }
  // Notes that an existing container uses `mount`.
  void Adopt(const model::Allocation& allocation, const model::DataMount& mount);
  // Notes the host name under which `slot` uses `name`, if this host has the valid copy.
  void SetHostname(const std::string& name, const model::SlotId& slot, const std::string& hostname);
  // Notes that this host has nothing of the new generation, if the container does not need it.
  void EnterUnused(const model::Allocation& allocation, const std::string& name);
  // Notes a record that a move has switched, unless a later one is known.
  void Enter(const std::string& name, const model::Volume& record);
  // Notes records that name this host before their volumes are here. Existing entries stay.
  void Expect(std::map<std::string, model::Volume> records);
  // Notes that a user has removed this host's copy.
  void MarkRemoved(const std::string& name);

  // Grows with each change. A listing that began at a lower number may be out of date.
  uint64_t changes() const { return changes_; }
  void SetListing(std::vector<std::string> volumes, std::vector<std::string> other_volumes);
  void PublishOptions(const model::StringMap& digests);  // as HostInfo::volume_options

  // Call it when the view has changed.
  void OnViewChanged(bool restored);
  // Call it once a restarted agent would no longer notice the last restore.
  void OnRestoreSaved();
  // Returns a host that has not reported its volumes since the store was restored.
  std::optional<std::string> AwaitedHost();
  bool awaits_hosts() const { return !state_.restore.awaited.empty(); }
  client::Future<Done> Flush() { return file_.Flush(); }
  // Yields once the store has what this host knows of `name`. Waits while the store is unavailable.
  client::Future<Done> AwaitPublished(std::string name);
  // Yields once the record has this host's proposal, or another host's. Fails after a minute.
  client::Future<Done> AwaitDecision(std::string name);

 private:
  void Load();
  std::string Encode() const;
  void Put(const std::string& name, model::Volume volume);
  model::Volume NextGeneration(const model::Allocation& allocation,
                               const model::DataMount& mount) const;
  // Returns the state that replaces this host's entry, if the store has a later one.
  std::optional<model::Volume> SuccessorOf(const std::string& name, const model::Volume& own) const;
  void FollowRecords();
  void RefreshGuard();
  Background SavePeersLater();
  void UpdateGuard(bool restored);
  void WakeWaiters();
  void Prune();
  std::string WithGeneration(const std::string& name) const;
  bool IsListed(const std::string& name) const;
  bool IsPublished(const std::string& name) const;
  // Saves and publishes the state if it differs from `before`.
  void Commit(const LedgerState& before);
  void CopyTo(model::HostInfo& info) const;

  const Parts parts_;
  const Options options_;
  LedgerState state_;
  std::optional<RestoreGuard::Hosts> peers_before_restore_;  // until OnRestoreSaved
  FindMirror find_mirror_;
  uint64_t changes_ = 0;
  std::vector<client::Promise<Done>>
      waiters_;  // for the next change of the view, or the next listing
  model::ChangeLog::Mark mark_;
  bool saving_peers_ = false;
  SavedFile file_;
  Scope scope_;
};

}  // namespace keelson::agent
