#include "cluster/agent/volumes/restore_guard.h"

#include <algorithm>
#include <utility>

#include "cluster/model/codec.h"

namespace keelson::agent {
namespace {

// A host with only a lease is not among them: it vanishes when the lease ends.
RestoreGuard::Hosts RegisteredIn(const model::ClusterView& view) {
  RestoreGuard::Hosts hosts;
  for (const auto& [name, host] : view.hosts()) {
    if (host.info) hosts.emplace_hint(hosts.end(), name, host.info->reporting_since);
  }
  return hosts;
}

bool AreRegisteredIn(const model::ClusterView& view, const RestoreGuard::Hosts& hosts) {
  auto next = hosts.begin();
  for (const auto& [name, host] : view.hosts()) {
    if (!host.info) continue;
    if (next == hosts.end() || next->first != name || next->second != host.info->reporting_since)
      return false;
    ++next;
  }
  return next == hosts.end();
}

// The backup has an earlier report, and may have the lease of a host that is down.
bool HasReported(const model::HostView& host, model::Millis before, model::Millis since_restore) {
  constexpr model::Millis kLeasesHaveExpired = 14'000;
  if (!host.live || since_restore < kLeasesHaveExpired) return false;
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
    if (host != hosts.end() && host->second.info)
      return HasReported(host->second, entry.second, now - restored_at);
    // A host that leaves a store which has known it was removed by a user.
    return (!restored && peers.contains(entry.first)) || now >= restored_at + kMaxWaitForUnknown;
  });
  if (AreRegisteredIn(view, peers)) return restored || ended > 0;
  peers = RegisteredIn(view);
  return true;
}

bool RestoreGuard::Follow(const model::ClusterView& view, model::ChangeLog::Mark* mark,
                          model::Millis now) {
  bool changed = false;
  const auto update_peer = [&](const model::ChangeLog::Entry& entry) {
    const auto* const named = std::get_if<model::ChangeLog::HostName>(&entry);
    if (named == nullptr) return;
    const auto host = view.hosts().find(named->name);
    if (host == view.hosts().end() || !host->second.info) {
      changed |= peers.erase(named->name) > 0;
      return;
    }
    const model::Millis since = host->second.info->reporting_since;
    const auto [peer, is_new] = peers.try_emplace(named->name, since);
    changed |= is_new || std::exchange(peer->second, since) != since;
  };
  if (awaited.empty() && view.changes().Read(mark, update_peer)) return changed;
  return Update(view, /*restored=*/false, now);
}

void RestoreGuard::RevertReports(const Hosts& earlier) {
  for (auto& [name, since] : peers) since = earlier.contains(name) ? earlier.at(name) : 0;
}

std::vector<std::string> RestoreGuard::Unregistered() const {
  std::vector<std::string> names;
  for (const auto& [name, since] : awaited) {
    if (!peers.contains(name)) names.push_back(name);
  }
  return names;
}

std::optional<std::string> RestoreGuard::FirstAwaited(const model::ClusterView& view) const {
  if (!awaited.empty()) return awaited.begin()->first;
  for (const auto& [witness, host] : view.hosts()) {
    if (!host.live || !host.info) continue;
    for (const std::string& name : host.info->unregistered_hosts) {
      const auto other = view.hosts().find(name);
      if (other == view.hosts().end() || !other->second.info) return name;
    }
  }
  return std::nullopt;
}

void Describe(model::Fields<RestoreGuard>& field) {
  field("peers", &RestoreGuard::peers);
  field("awaited", &RestoreGuard::awaited);
  field("restored_at", &RestoreGuard::restored_at);
}

}  // namespace keelson::agent
