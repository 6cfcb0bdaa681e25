// Puts another store in the place of the one in use.
//
//   Install        a received snapshot: log and store rest -> it is the current generation, and
//                  open -> the log begins after it -> it is the state
//   ReopenIfSpent  after a full disk: what the store has flushed becomes the next generation -> the
//                  log is replayed onto it -> once it has caught up it is the state
//
// During an install nothing is applied; during a replay the spent store serves reads. The store
// that was replaced lives as long as its views; then its files go. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "base/logger.h"
#include "raft/core.h"
#include "server/node/disk_guard.h"
#include "server/node/journal.h"
#include "server/node/machine.h"
#include "server/node/slice_limits.h"
#include "server/node/store_keeper.h"
#include "server/seams/beside.h"
#include "server/seams/seams.h"
#include "storage/fs/fs.h"
#include "storage/mvcc/mvcc_store.h"
#include "storage/snapshot/install.h"
#include "storage/wal/wal.h"

namespace keelson::server {

class StoreSwitch {
 public:
  struct Environment {
    Loop* loop = nullptr;
    Runner* runner = nullptr;
    const Logger* logger = nullptr;
    storage::FileSystem* fs = nullptr;
    std::string root;  // of all generations
    storage::MvccOptions store_options;
    SliceLimits apply;
    uint64_t least_room = 0;  // on the disk, to try with
    // The parts of the member that have to do with its store.
    raft::Core* core = nullptr;
    storage::Wal* wal = nullptr;
    Journal* journal = nullptr;
    StoreKeeper* keeper = nullptr;
    DiskGuard* guard = nullptr;
    std::unique_ptr<Machine>* machine = nullptr;  // in use
    std::function<std::unique_ptr<Machine>(storage::OpenedStore)> make_machine;

    // The machine has the state of this snapshot.
    std::function<void(const raft::SnapshotMeta&)> on_installed;
    std::function<void(const absl::Status&)> on_failed;  // the member can't go on
    // The spent store cannot be reopened, and needs a repair.
    std::function<void(const absl::Status&)> on_damaged;
  };

  explicit StoreSwitch(Environment environment) : env_(std::move(environment)) {}

  // Once everything before is on the disk. REQUIRES: not installing().
  void Install(const raft::SnapshotMeta& meta, uint64_t generation);
  bool installing() const { return installing_; }

  // Puts a store in place that lies within the log; the caller replays the rest after `done`.
  // REQUIRES: not installing(), and nothing is applied meanwhile.
  void Substitute(storage::OpenedStore store, std::function<void()> done);
  // Removes the files of a store that is not in use, once its last view is gone.
  void Retire(storage::OpenedStore store);

  // Call it often: it begins once nothing runs on the store and the disk has a little room.
  void ReopenIfSpent();

  // What runs comes to nothing.
  void Stop() { lifetime_.End(); }

 private:
  void Switch(const raft::SnapshotMeta& meta, uint64_t generation);
  void Save(const raft::SnapshotMeta& meta, storage::OpenedStore opened);
  void Finish(const raft::SnapshotMeta& meta, storage::OpenedStore opened);
  void Replay();
  void TakeSuccessor();
  void AbandonReopen(const absl::Status& status);
  void RetireReplaced(storage::OpenedStore store);
  void SwitchToSubstitute(const std::shared_ptr<storage::OpenedStore>& store,
                          const std::function<void()>& done);
  Machine& machine() const { return **env_.machine; }

  Environment env_;
  Lifetime lifetime_;
  bool installing_ = false;
  std::unique_ptr<Machine> successor_;  // of a spent store, while the log is replayed onto it
};

}  // namespace keelson::server
