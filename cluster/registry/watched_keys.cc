#include "cluster/registry/watched_keys.h"

#include <utility>

#include "cluster/model/registry_records.h"

namespace keelson::registry {

WatchedKeys::WatchedKeys(const std::vector<client::KeyRange>& ranges, Registry registry)
    : first_of_registry_(ranges.size()) {
  for (const client::KeyRange& range : ranges) targets_.push_back({range});
  if (registry == Registry::kWithout) return;
  view_.UseEndpoints();
  for (const char* prefix :
       {cluster_keys::kHosts, cluster_keys::kPlaces, model::Registration::kKeys})
    targets_.push_back({client::KeyRange::Prefix(prefix)});
}

std::unique_ptr<client::Watcher> WatchedKeys::Watch(const client::Client& client,
                                                    client::WatchOptions options) const {
  options.initial_state = true;
  return targets_.empty() ? nullptr : client.Watch(targets_, std::move(options));
}

void WatchedKeys::Apply(const client::WatchBatch& batch) {
  if (batch.kind == client::WatchBatch::Kind::kResyncBegin) synced_.erase(batch.target);
  if (batch.kind == client::WatchBatch::Kind::kResyncEnd) synced_.insert(batch.target);
  for (const client::WatchEvent& event : batch.events) {
    const bool put = event.type == client::WatchEvent::Type::kPut;
    if (batch.target >= first_of_registry_) {
      view_
          .Apply(event.kv.key, put ? &event.kv.value : nullptr, 0,
                 model::ClusterView::From::kUnordered)
          .IgnoreError();
    } else if (put) {
      values_[event.kv.key] = event.kv.value;
    } else {
      values_.erase(event.kv.key);
    }
  }
}

}  // namespace keelson::registry
