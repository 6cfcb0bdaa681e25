// Locks for the containers of `x-exclusive` services, of which each slot runs on at most one host.
//
// A host acquires the slot's lock, a key on a lease, before it starts the container. The guard file
// tells `kvagent net` when to kill the container, which is before the lease can expire
// (cluster/net/process/watchdog.h). The revision at which the lock was acquired is the fencing
// token: it is higher than the token of every earlier holder.
//
//   free --Acquire--> held --Guard--> may run --RetainOnly--> free
//     ^                                  |
//     '--------the lease is lost---------'
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "client/keelson/client.h"
#include "cluster/agent/agent_log.h"
#include "cluster/agent/background.h"
#include "cluster/agent/disk.h"
#include "cluster/model/allocation.h"
#include "cluster/net/process/watchdog.h"

namespace keelson::agent {

bool IsExclusive(const model::Allocation& allocation);

// Loop thread only. It lives as long as the loop runs anything.
class ExclusiveLocks {
 public:
  static constexpr int64_t kTtlSeconds = 10;

  struct Options {
    std::string host = {};
    std::string guard_file = {};  // in memory, so that it does not survive a reboot
    std::function<bool(const model::AllocationId& id)> is_desired = {};
    AgentLog log = {};
  };

  // `client` and `disk` outlive it.
  ExclusiveLocks(const client::Client& client, Disk& disk, Options options);

  // Takes over the lease and the locks of this host's previous agent.
  void Start();

  // Waits until this host holds the lock, and yields the fencing token. Cancelled if the allocation
  // is no longer desired.
  client::Future<int64_t> Acquire(model::Allocation allocation);

  // Call it before each start. From then on, the container is killed if the lock may be lost.
  absl::Status Guard(const model::AllocationId& id, const std::string& container);

  // Releases the locks of all allocations except `ids`.
  void RetainOnly(const std::set<model::AllocationId>& ids);

 private:
  Background GrantLease();
  client::LeaseKeeperOptions KeeperCallbacks();
  void OnRenewed();
  void OnLeaseLost();
  bool IsHeldByAnother(const model::Allocation& allocation) const;
  client::Future<int64_t> TryLock(model::SlotId slot);
  Background Release(std::string id, model::SlotId slot);
  int64_t NowMillis() const { return absl::ToInt64Milliseconds(loop_.Now()); }
  absl::Status WriteGuardFile();
  void WriteGuardFileOrWarn();

  const client::Client& client_;
  const client::EventLoop loop_;
  Disk& disk_;
  const Options options_;
  std::unique_ptr<client::LeaseKeeper> keeper_;
  bool granting_ = false;
  int64_t safe_until_ = 0;           // the lease cannot expire earlier; as net::Guarded::until
  net::GuardFile guarded_;           // the locks that this host holds or is acquiring
  std::set<std::string> releasing_;  // allocations
  Scope scope_;
};

}  // namespace keelson::agent
