#include "cluster/agent/restore_guard.h"

#include <algorithm>

#include "cluster/model/codec.h"

namespace keelson::agent {

bool RestoreGuard::Update(const model::ClusterView& view, bool restored, model::Millis now) {
  // The backup may have the lease of a host that is down.
  constexpr model::Millis kLeasesHaveExpired = 14'000;
  // A host that the store does not know cannot be removed, and must not be awaited for ever.
  constexpr model::Millis kMaxWaitForUnknown = model::Millis{10} * 60 * 1000;
  const auto& hosts = view.hosts();
  const auto is_same = [](const std::string& peer, const auto& host) { return peer == host.first; };
  const bool same_peers =
      std::equal(peers.begin(), peers.end(), hosts.begin(), hosts.end(), is_same);
  if (restored) awaited.insert(peers.begin(), peers.end());
  // A host that leaves a store which has known it was removed by a user.
  const size_t removed = std::erase_if(awaited, [&](const std::string& host) {
    return !restored && peers.contains(host) && !hosts.contains(host);
  });
  if (!same_peers) {
    peers.clear();
    for (const auto& [name, host] : hosts) peers.insert(peers.end(), name);
  }
  if (restored) {
    awaited.insert(peers.begin(), peers.end());
    restored_at = now;
  }
  const size_t reported = std::erase_if(awaited, [&](const std::string& host) {
    if (!hosts.contains(host)) return now >= restored_at + kMaxWaitForUnknown;
    return view.IsLive(host) && now >= restored_at + kLeasesHaveExpired;
  });
  return restored || !same_peers || removed + reported > 0;
}

void Describe(model::Fields<RestoreGuard>& field) {
  field("peers", &RestoreGuard::peers);
  field("awaited", &RestoreGuard::awaited);
  field("restored_at", &RestoreGuard::restored_at);
}

}  // namespace keelson::agent
