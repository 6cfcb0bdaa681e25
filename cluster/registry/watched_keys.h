// The content of some keys and of the registry, as the batches of one watch deliver it.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/keelson/client.h"
#include "cluster/model/cluster_view.h"

namespace keelson::registry {

using Values = std::map<std::string, std::string>;

// One thread at a time.
class WatchedKeys {
 public:
  enum class Registry { kWithout, kWith };
  WatchedKeys(const std::vector<client::KeyRange>& ranges, Registry registry);

  // Starts the watch whose batches Apply needs. Returns null if there is nothing to watch.
  std::unique_ptr<client::Watcher> Watch(const client::Client& client,
                                         client::WatchOptions options = {}) const;
  void Apply(const client::WatchBatch& batch);

  bool is_complete() const { return synced_.size() == targets_.size(); }
  const Values& values() const { return values_; }
  const model::ClusterView& view() const { return view_; }

 private:
  std::vector<client::WatchTarget> targets_;
  size_t first_of_registry_;
  std::set<size_t> synced_;
  Values values_;
  model::ClusterView view_;
};

}  // namespace keelson::registry
