#include "server/node/store_switch.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/check.h"
#include "server/node/log_caller.h"
#include "server/node/repair_record.h"

namespace keelson::server {
namespace {

// A switch to a snapshot that found no room on the disk.
constexpr Duration kTryAgainAfter = std::chrono::seconds(1);

}  // namespace

// Steps 2 to 4 of storage/snapshot/install.h.
void StoreSwitch::Install(const raft::SnapshotMeta& meta, uint64_t generation) {
  KEELSON_CHECK(!installing_, "one install at a time");
  installing_ = true;
  env_.journal->WhenIdle([this, meta, generation] {
    env_.keeper->WhenFree([this, meta, generation] { Switch(meta, generation); });
  });
}

void StoreSwitch::Switch(const raft::SnapshotMeta& meta, uint64_t generation) {
  using Opened = absl::StatusOr<storage::OpenedStore>;
  RunBeside(
      *env_.runner, Runner::Lane::kStore, lifetime_,
      [fs = env_.fs, root = env_.root, options = env_.store_options, generation]() -> Opened {
        const absl::Status status = storage::SwitchCurrent(fs, root, generation);
        if (!status.ok()) return status;
        return storage::OpenGeneration(fs, root, generation, options);
      },
      [this, meta, generation](Opened opened) {
        if (absl::IsResourceExhausted(opened.status())) {
          env_.guard->FoundNoSpace();
          env_.loop->After(kTryAgainAfter, lifetime_.IfAlive([this, meta, generation] {
            Switch(meta, generation);
          }));
          return;
        }
        if (!opened.ok()) return env_.on_failed(opened.status());
        Save(meta, *std::move(opened));
      });
}

void StoreSwitch::Save(const raft::SnapshotMeta& meta, storage::OpenedStore opened) {
  KEELSON_CHECK(opened.store->applied() == meta.last, "the store is what the offer said");
  auto held = std::make_shared<storage::OpenedStore>(std::move(opened));
  env_.journal->WhenIdle([this, meta, held] {
    // Of now: what was written meanwhile may be newer.
    raft::HardState hard = env_.core->View().hard;
    hard.commit = std::max(hard.commit, meta.last.index);
    env_.journal->SaveMarker(
        meta.last, hard, lifetime_.IfAlive([this, meta, held] { Finish(meta, std::move(*held)); }));
  });
}

void StoreSwitch::Finish(const raft::SnapshotMeta& meta, storage::OpenedStore opened) {
  auto old = machine().Replace(std::move(opened));
  if (!old.ok()) return env_.on_failed(old.status());
  RetireReplaced(*std::move(old));
  installing_ = false;
  env_.on_installed(meta);
}

void StoreSwitch::Substitute(storage::OpenedStore store, std::function<void()> done) {
  KEELSON_CHECK(!installing_, "one install at a time");
  installing_ = true;
  env_.keeper->WhenFree([this, held = std::make_shared<storage::OpenedStore>(std::move(store)),
                         done = std::move(done)] { SwitchToSubstitute(held, done); });
}

void StoreSwitch::SwitchToSubstitute(const std::shared_ptr<storage::OpenedStore>& store,
                                     const std::function<void()>& done) {
  RunBeside(
      *env_.runner, Runner::Lane::kStore, lifetime_,
      [fs = env_.fs, root = env_.root, generation = store->generation] {
        return storage::SwitchCurrent(fs, root, generation);
      },
      [this, store, done](const absl::Status& status) {
        if (absl::IsResourceExhausted(status)) {
          env_.guard->FoundNoSpace();
          env_.loop->After(kTryAgainAfter, lifetime_.IfAlive([this, store, done] {
            SwitchToSubstitute(store, done);
          }));
          return;
        }
        if (!status.ok()) return env_.on_failed(status);
        auto old = machine().Replace(std::move(*store));
        if (!old.ok()) return env_.on_failed(old.status());
        RetireReplaced(*std::move(old));
        installing_ = false;
        done();
      });
}

// A flush or compaction that found the disk full has spent the store: it can be read, not written.
void StoreSwitch::ReopenIfSpent() {
  if (lifetime_.ended() || !env_.keeper->free_to_replace() || installing_) return;
  if (!env_.guard->HasRoomFor(env_.least_room)) return;
  env_.keeper->BeginReplacing();
  std::shared_ptr<storage::ReopenJob> job =
      storage::StartReopen(machine().store(), env_.fs, env_.root, env_.store_options);
  RunBeside(
      *env_.runner, Runner::Lane::kStore, lifetime_, [job] { return job->Run(); },
      [this, job](const absl::Status& status) {
        if (absl::IsResourceExhausted(status)) {
          env_.guard->FoundNoSpace();
          return env_.keeper->ReplacingFailed();
        }
        if (!status.ok()) return AbandonReopen(status);
        successor_ = env_.make_machine(job->TakeOpened());
        if (auto loaded = successor_->Load(); !loaded.ok()) return AbandonReopen(loaded);
        Replay();
      });
}

// One slice a turn. Nobody is told: all of it was applied and answered before.
void StoreSwitch::Replay() {
  if (successor_->applied() == machine().applied()) return TakeSuccessor();
  if (successor_->backlog() == 0) {
    auto entries =
        env_.wal->Read(successor_->applied().Next(), machine().applied().Next(), env_.apply.bytes);
    if (!entries.ok()) return env_.on_failed(entries.status());
    successor_->Enqueue(*std::move(entries));
  }
  if (successor_->front_is_large()) {
    return RunBeside(*env_.runner, Runner::Lane::kApply, lifetime_, successor_->StartLarge(),
                     [this] {
                       auto slice = successor_->FinishLarge();
                       if (!slice.ok()) return AbandonReopen(slice.status());
                       Replay();
                     });
  }
  if (auto slice = successor_->ApplySlice(env_.apply); !slice.ok()) {
    return AbandonReopen(slice.status());
  }
  env_.loop->Post(lifetime_.IfAlive([this] { Replay(); }));
}

void StoreSwitch::TakeSuccessor() {
  successor_->Enqueue(machine().TakeQueue());
  const auto spent = std::exchange(*env_.machine, std::move(successor_));
  Retire(spent->TakeStore());
  env_.logger->Info(
      kNodeCaller, "the store is open again after a full disk",
      {{"applied-index", machine().applied().value()}, {"generation", machine().generation()}});
  env_.keeper->Replaced();
}

// CURRENT names the successor, if there is one, so it stays until the repair brings another store.
void StoreSwitch::AbandonReopen(const absl::Status& status) {
  if (!IsStoreDamage(status)) return env_.on_failed(status);
  env_.on_damaged(status);
  env_.keeper->ReplacingFailed();
}

void StoreSwitch::RetireReplaced(storage::OpenedStore store) {
  Retire(std::move(store));
  if (const auto abandoned = std::move(successor_)) Retire(abandoned->TakeStore());
}

// Its views stay; once the last of them is gone its files go too.
void StoreSwitch::Retire(storage::OpenedStore store) {
  const auto release = lifetime_.IfAlive([runner = env_.runner, fs = env_.fs, root = env_.root,
                                          generation = store.generation] {
    RunBeside(*runner, Runner::Lane::kStore,
              [fs, root, generation] { (void)storage::ReleaseGeneration(fs, root, generation); });
  });
  RunBeside(*env_.runner, Runner::Lane::kApply, store.store->StartFreeingCache());
  // Whoever held the last view may outlive the member, and with it the loop.
  storage::MvccStore::Retire(std::move(store.store), lifetime_.IfAlive([loop = env_.loop, release] {
    loop->Post(release);
  }));
}

}  // namespace keelson::server
