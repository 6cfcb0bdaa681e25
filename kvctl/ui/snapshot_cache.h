// The state of the cluster that all requests of the console share.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>

#include "base/worker_pool.h"
#include "cluster/control/waits/cluster_watch.h"

namespace keelson::kvctl::ui {

// Thread-safe. It updates the state only while pages ask for it.
class SnapshotCache {
 public:
  struct Cached {
    std::shared_ptr<const control::ClusterSnapshot> snapshot = {};
    client::Freshness freshness = {};
  };

  explicit SnapshotCache(const control::Context& context) : watch_(context) {}

  // Returns the last state, with its age, if the store is slow or unavailable.
  absl::StatusOr<Cached> Get();

 private:
  void Refresh();

  control::ClusterWatch watch_;  // Only the worker uses it.
  std::condition_variable refreshed_;
  std::mutex mutex_;  // guards what follows
  Cached last_;
  absl::Time last_read_;     // When the read of last_ began.
  absl::Status error_;       // Of the latest attempt.
  absl::Time last_attempt_;  // When that attempt ended.
  bool refreshing_ = false;
  WorkerPool worker_;
};

}  // namespace keelson::kvctl::ui
