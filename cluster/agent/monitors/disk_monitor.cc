#include "cluster/agent/monitors/disk_monitor.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace keelson::agent {

absl::Status CheckSpace(const std::string& path, const DiskSpace& space, bool was_full) {
  constexpr int64_t kMiB = 1 << 20;
  const int64_t min_bytes = std::min(space.bytes / 50, 512 * kMiB);
  const int64_t min_inodes = std::min<int64_t>(space.inodes / 50, 1000);
  const auto lacks = [was_full](int64_t free, int64_t min) {
    return free < (was_full ? min + min / 2 : min);
  };
  // The messages contain no measured figure, because each change is written to the store.
  if (lacks(space.free_bytes, min_bytes)) {
    return absl::ResourceExhaustedError(absl::StrCat(
        path, " needs ", (min_bytes + min_bytes / 2 + kMiB - 1) / kMiB, " MiB of free space"));
  }
  if (!lacks(space.free_inodes, min_inodes)) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(path, " has too few free inodes"));
}

absl::Status CheckReserve(const std::string& path, const DiskSpace& space, bool was_low) {
  const auto is_low = [was_low](int64_t free, int64_t total) {
    return total > 0 && free <= total / 100 * (was_low ? 12 : 10);
  };
  if (is_low(space.free_bytes, space.bytes - space.reserved_bytes))
    return absl::ResourceExhaustedError(
        absl::StrCat(path, " has less than 12 % of its space free"));
  if (!is_low(space.free_inodes, space.inodes)) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(path, " has less than 12 % of its inodes free"));
}

DiskMonitor::DiskMonitor(const Parts& parts, std::string data_directory)
    : parts_(parts), data_directory_(std::move(data_directory)) {}

Background DiskMonitor::CheckForever() {
  constexpr absl::Duration kInterval = absl::Seconds(2);
  while (true) {
    std::vector<std::string> paths(1, data_directory_);
    if (!engine_directory_.empty()) paths.push_back(engine_directory_);
    const auto measure = [this, paths]() -> absl::StatusOr<Spaces> {
      Spaces found;
      for (const std::string& path : paths) {
        // The agent may be unable to see the engine's directory, which says nothing of its disk.
        const absl::StatusOr<DiskSpace> space = parts_.sensors.SpaceAt(path);
        if (space.ok()) found.emplace_back(path, *space);
      }
      return found;
    };
    KEELSON_AWAIT_RESULT(spaces, parts_.workers.Run(measure));
    if (spaces.ok()) Report(*spaces);
    KEELSON_AWAIT(parts_.loop.Sleep(kInterval));
  }
}

void DiskMonitor::Report(const Spaces& spaces) {
  const model::HostConditions& last = parts_.report.info().conditions;
  absl::Status full, low;
  for (const auto& [path, space] : spaces) {
    full.Update(CheckSpace(path, space, model::HasFailed(last.disk)));
    low.Update(CheckReserve(path, space, model::HasFailed(last.disk_reserve)));
  }
  parts_.report.SetCondition(&model::HostConditions::disk, full);
  parts_.report.SetCondition(&model::HostConditions::disk_reserve, low);
}

}  // namespace keelson::agent
