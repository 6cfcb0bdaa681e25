#include "server/zookeeper/reaper.h"

#include <chrono>
#include <utility>
#include <vector>

#include "base/try.h"
#include "proto/keelson/zookeeper_keys.h"
#include "server/znodes/entry.h"
#include "server/zookeeper/reads.h"

namespace keelson::server::zookeeper {

Reaper::Reaper(Node& node, Duration interval) : node_(node), interval_(interval) { ScheduleNext(); }

void Reaper::ScheduleNext() {
  constexpr Duration kBetweenSlices = std::chrono::milliseconds(2);
  timer_ = node_.loop().After(cursor_ == nullptr ? interval_ : kBetweenSlices, [this] { Step(); });
}

absl::Status Reaper::FindDue(v1::ZooKeeperEntry::Reap* due) {
  constexpr storage::SliceBudget kSlice{.max_keys = 128, .max_bytes = 64 << 10, .max_micros = 0};
  static_assert(kSlice.max_keys <= kMaxEntryOperations && kSlice.max_bytes < kMaxEntryBytes);
  const storage::ReadViewPtr view = node_.View();
  if (cursor_ == nullptr) {
    KEELSON_TRY_VALUE(cursor, view->Range(storage::KeyRange::Prefix(zookeeper_keys::kExpiring)));
    cursor_ = std::move(cursor);
  }
  std::vector<storage::KeyValuePtr> found;
  KEELSON_TRY(cursor_->Next(kSlice, &found));
  for (const storage::KeyValuePtr& pair : found) {
    std::string path(pair->key.substr(zookeeper_keys::kExpiring.size()));
    KEELSON_TRY_VALUE(node, ReadZnode(*view, path, 0));
    if (node && IsDue(*node, node_.loop().WallMillis())) due->add_path(std::move(path));
  }
  return absl::OkStatus();
}

void Reaper::Step() {
  v1::ZooKeeperEntry entry;
  const bool has_read = node_.HasLeader() && !node_.OutOfService() &&
                        node_.facts().follow().is_primary() && FindDue(entry.mutable_reap()).ok();
  if (!has_read || cursor_->done()) cursor_ = nullptr;
  if (entry.reap().path().empty()) return ScheduleNext();
  node_.Write(WriteKind::kZooKeeper, entry.SerializeAsString(),
              lifetime_.IfAlive([this](const ApplyResult&) { ScheduleNext(); }));
}

}  // namespace keelson::server::zookeeper
