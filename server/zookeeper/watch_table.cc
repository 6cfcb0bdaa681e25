#include "server/zookeeper/watch_table.h"

#include <algorithm>
#include <bit>

#include "base/view.h"
#include "server/znodes/path.h"

namespace keelson::server::zookeeper {
namespace {

constexpr size_t kBytesPerPath = 128;

WatchKinds OneShotKindsOf(EventType type) {
  if (type == EventType::kDeleted) return kDataWatch | kChildWatch;
  return type == EventType::kChildrenChanged ? kChildWatch : kDataWatch;
}

}  // namespace

bool WatchTable::Add(ConnectionId connection, std::string_view path, WatchKinds kind) {
  Owned& owned = connections_[connection];
  if (owned.bytes >= kMaxConnectionBytes) return false;
  auto& [stored_path, watchers] = *paths_.try_emplace(ToAbsl(path)).first;
  WatchKinds& kinds = watchers[connection];
  if ((kinds & kind) != 0) return true;
  if (kinds == 0) {
    owned.paths.insert(&stored_path);
    owned.bytes += kBytesPerPath + path.size();
  }
  kinds |= kind;
  ++watches_;
  if (kind == kRecursiveWatch) ++recursive_watches_;
  return true;
}

bool WatchTable::Has(ConnectionId connection, std::string_view path, WatchKinds kinds) const {
  const auto found = paths_.find(ToAbsl(path));
  if (found == paths_.end()) return false;
  const auto watcher = found->second.find(connection);
  return watcher != found->second.end() && (watcher->second & kinds) != 0;
}

void WatchTable::Remove(ConnectionId connection, std::string_view path, WatchKinds kinds) {
  const auto found = paths_.find(ToAbsl(path));
  if (found == paths_.end()) return;
  const auto watcher = found->second.find(connection);
  if (watcher == found->second.end()) return;
  const auto removed = static_cast<WatchKinds>(watcher->second & kinds);
  watches_ -= static_cast<size_t>(std::popcount(removed));
  if ((removed & kRecursiveWatch) != 0) --recursive_watches_;
  watcher->second ^= removed;
  if (watcher->second != 0) return;
  const auto owned = connections_.find(connection);
  owned->second.paths.erase(&found->first);
  owned->second.bytes -= kBytesPerPath + path.size();
  if (owned->second.paths.empty()) connections_.erase(owned);
  found->second.erase(watcher);
  if (found->second.empty()) paths_.erase(found);
}

void WatchTable::RemoveAll(ConnectionId connection) {
  const auto owned = connections_.find(connection);
  if (owned == connections_.end()) return;
  const std::vector paths(owned->second.paths.begin(), owned->second.paths.end());
  for (const std::string* path : paths) Remove(connection, *path, kAllWatches);
}

bool WatchTable::MayConcern(std::string_view path) const {
  return recursive_watches_ > 0 || paths_.contains(ToAbsl(path));
}

void WatchTable::Collect(std::string_view path, WatchKinds kinds,
                         std::vector<ConnectionId>* found) const {
  const auto watchers = paths_.find(ToAbsl(path));
  if (watchers == paths_.end()) return;
  for (const auto& [connection, held] : watchers->second) {
    if ((held & kinds) != 0) found->push_back(connection);
  }
}

std::vector<ConnectionId> WatchTable::Trigger(EventType type, std::string_view path) {
  std::vector<ConnectionId> found;
  Collect(path, OneShotKindsOf(type) | kPersistentWatch, &found);
  for (const ConnectionId connection : found) Remove(connection, path, OneShotKindsOf(type));
  if (recursive_watches_ == 0 || type == EventType::kChildrenChanged) return found;
  for (; path != "/"; path = ParentOf(path)) Collect(path, kRecursiveWatch, &found);
  Collect("/", kRecursiveWatch, &found);
  std::sort(found.begin(), found.end());
  found.erase(std::unique(found.begin(), found.end()), found.end());
  return found;
}

}  // namespace keelson::server::zookeeper
