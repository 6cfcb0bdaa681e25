#include "cluster/agent/restore_guard.h"

#include <algorithm>

#include "cluster/model/codec.h"

namespace keelson::agent {
namespace {

model::Millis ReportingSince(const model::HostView& host) {
  return host.info ? host.info->reporting_since : 0;
}

// The backup has an earlier report, and may have the lease of a host that is down.
bool HasReported(const model::HostView& host, model::Millis before, model::Millis since_restore) {
  constexpr model::Millis kLeasesHaveExpired = 14'000;
  if (!host.live || !host.info || since_restore < kLeasesHaveExpired) return false;
  const bool is_older_agent = before == 0 && !host.info->other_volumes;
  return is_older_agent || host.info->reporting_since > before;
}

}  // namespace

bool RestoreGuard::Update(const model::ClusterView& view, bool restored, model::Millis now) {
  // A host that the store does not know cannot be removed, and must not be awaited for ever.
  constexpr model::Millis kMaxWaitForUnknown = model::Millis{10} * 60 * 1000;
  const auto& hosts = view.hosts();
  if (restored) {
    for (const auto& [name, since] : peers) awaited[name] = std::max(awaited[name], since);
    for (const auto& [name, host] : hosts) awaited.try_emplace(name, 0);
    restored_at = now;
  }
  const size_t ended = std::erase_if(awaited, [&](const auto& entry) {
    const auto host = hosts.find(entry.first);
    if (host != hosts.end()) return HasReported(host->second, entry.second, now - restored_at);
    // A host that leaves a store which has known it was removed by a user.
    return (!restored && peers.contains(entry.first)) || now >= restored_at + kMaxWaitForUnknown;
  });
  const auto is_same = [](const auto& peer, const auto& host) {
    return peer.first == host.first && peer.second == ReportingSince(host.second);
  };
  if (std::equal(peers.begin(), peers.end(), hosts.begin(), hosts.end(), is_same))
    return restored || ended > 0;
  peers.clear();
  for (const auto& [name, host] : hosts)
    peers.emplace_hint(peers.end(), name, ReportingSince(host));
  return true;
}

void Describe(model::Fields<RestoreGuard>& field) {
  field("peers", &RestoreGuard::peers);
  field("awaited", &RestoreGuard::awaited);
  field("restored_at", &RestoreGuard::restored_at);
}

}  // namespace keelson::agent
