#include "cluster/agent/volumes/trash_bins.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cluster/agent/monitors/disk_monitor.h"
#include "cluster/agent/mutants.h"
#include "cluster/drivers/engine/system_api.h"

namespace keelson::agent {

// An engine that a full disk has stopped must not keep the trash from making room.
client::Future<Done> TrashBins::LocateEngine() {
  KEELSON_AWAIT_RESULT(system, context_.link.Run(engine::InspectSystem()));
  if (system.ok()) engine_directory_ = system->directory;
  if (!engine_directory_) co_return system.status();
  co_return Done();
}

TrashBins::Pressure TrashBins::PressureAt(std::string path) const {
  while (path != "/" && !context_.disk.Exists(path)) path = DirectoryOf(path);
  const auto space = context_.sensors.SpaceAt(path);
  if (!space.ok()) return Pressure::kNone;
  // With the higher limit, the trash gives way before the host counts as full.
  if (!CheckSpace(path, *space, /*was_full=*/true).ok()) return Pressure::kFull;
  const bool is_short =
      space->free_bytes < std::min(space->bytes / 10, context_.limits.min_free_bytes) ||
      space->free_inodes < space->inodes / 20;
  return is_short ? Pressure::kShort : Pressure::kNone;
}

client::Future<std::string> TrashBins::Put(model::DeletedVolume volume, VolumeFiles from,
                                           TrashFiles::Transfer transfer) {
  KEELSON_AWAIT_OK(LocateEngine());
  const auto choose = [this, &volume,
                       engine = *engine_directory_]() -> absl::StatusOr<std::string> {
    std::string found = volume.is_directory ? files_.BinOfAgent(context_.data_directory)
                                            : files_.BinOfEngine(engine);
    if (PressureAt(found) != Pressure::kFull) return found;
    return absl::ResourceExhaustedError(absl::StrCat("the disk of ", found, " is full"));
  };
  KEELSON_AWAIT_VALUE(bin, context_.workers.Run(choose));
  std::string at;
  do {
    volume.deleted = last_deletion_ = std::max(context_.now(), last_deletion_ + 1);
    at = absl::StrCat(bin, "/", volume.id());
  } while (!Pin(at));
  volume.expires = volume.deleted + absl::ToInt64Milliseconds(context_.limits.retention);
  const auto put = [=, this] { return files_.Put(from, transfer, volume, at); };
  absl::Status status;
  for (bool retry = true; retry;) {
    KEELSON_AWAIT_RESULT(result, context_.workers.Run(put));
    status = result.status();
    const std::optional<DiskShortage> shortage = ShortageOf(status);
    if (!shortage) break;
    // One volume of a command must not push out the one before it.
    KEELSON_AWAIT_RESULT(freed, MakeRoom(*shortage, Grace::kRespect));
    retry = freed.value_or(false);
  }
  Unpin(at);
  if (!status.ok()) co_return status;
  context_.log.Info("moved a volume to the trash", JsonObject().Text("entry", at));
  co_return at;
}

void TrashBins::Unpin(const std::string& at) {
  const bool was_pinned = pinned_.erase(at) == 1;
  KEELSON_CHECK(was_pinned, "only the step that has pinned an entry releases it");
  changed_ = true;
}

TrashBins::Listing TrashBins::ReadBins(const std::optional<std::string>& engine,
                                       const std::map<std::string, int64_t>& sizes) const {
  std::vector<std::string> bins(1, files_.BinOfAgent(context_.data_directory));
  if (engine) bins.push_back(files_.BinOfEngine(*engine));
  Listing listing;
  for (const std::string& bin : bins) {
    const std::optional<std::string> mount_point = context_.disk.MountPointOf(bin);
    const bool is_agents = mount_point == context_.disk.MountPointOf(context_.data_directory);
    for (const std::string& id : context_.disk.List(bin)) {
      if (!absl::StrContains(id, "@")) continue;
      const std::string at = absl::StrCat(bin, "/", id);
      auto volume = files_.Read(at);
      if (absl::IsNotFound(volume.status())) listing.remains.push_back(at);
      if (!volume.ok()) continue;
      volume->bytes =
          sizes.contains(at)
              ? sizes.at(at)
              : context_.trees.Measure(TrashFiles::DataIn(at)).value_or(TreeSize()).bytes;
      if (is_agents) listing.reclaimable_bytes += *volume->bytes;
      listing.entries.push_back({*std::move(volume), at, mount_point});
    }
  }
  absl::c_sort(listing.entries, [](const Entry& a, const Entry& b) {
    return std::pair(!a.is_redundant(), a.deleted) < std::pair(!b.is_redundant(), b.deleted);
  });
  return listing;
}

client::Future<TrashBins::Listing> TrashBins::Scan() {
  const auto read = [this, engine = engine_directory_, sizes = sizes_] {
    return absl::StatusOr<Listing>(ReadBins(engine, sizes));
  };
  KEELSON_AWAIT_VALUE(listing, context_.workers.Run(read));
  sizes_.clear();
  for (const Entry& entry : listing.entries) sizes_[entry.at] = *entry.bytes;
  reclaimable_bytes_ = listing.reclaimable_bytes;
  co_return std::move(listing);
}

client::Future<std::vector<TrashBins::Entry>> TrashBins::List() {
  if (!engine_directory_) KEELSON_AWAIT_OK(LocateEngine());
  KEELSON_AWAIT_VALUE(listing, Scan());
  co_return std::move(listing.entries);
}

client::Future<TrashBins::Entry> TrashBins::Find(std::string id) {
  KEELSON_AWAIT_VALUE(entries, List());
  for (Entry& entry : entries) {
    if (entry.id() == id) co_return std::move(entry);
  }
  co_return absl::NotFoundError("the trash no longer has " + id);
}

client::Future<Done> TrashBins::Erase(std::string at, const char* reason) {
  if (!Pin(at)) co_return absl::AbortedError(at + " is being undeleted or deleted");
  context_.log.Info("deleting a volume from the trash",
                    JsonObject().Text("entry", at).Text("reason", reason));
  const auto erase = [this, at] { return files_.Erase(at); };
  KEELSON_AWAIT_RESULT(erased, context_.workers.Run(erase));
  Unpin(at);
  co_return erased;
}

client::Future<Done> TrashBins::EraseRemains(std::string at) {
  if (!Pin(at)) co_return Done();
  // The listing may have met an entry that was still being filled.
  const auto erase = [this, at] {
    return absl::IsNotFound(files_.Read(at).status()) ? files_.Erase(at) : absl::OkStatus();
  };
  KEELSON_AWAIT_RESULT(erased, context_.workers.Run(erase));
  pinned_.erase(at);
  if (!erased.ok()) context_.log.Warn("can't clean up the trash", erased.status());
  co_return erased;
}

client::Future<Done> TrashBins::Purge(std::string id) {
  KEELSON_AWAIT_VALUE(entry, Find(std::move(id)));
  KEELSON_AWAIT_RESULT(erased, Erase(entry.at, "a user has purged it"));
  co_return erased;
}

bool TrashBins::IsInGrace(const Entry& entry) const {
  return !entry.is_redundant() &&
         absl::Milliseconds(context_.now() - entry.deleted) < context_.limits.grace;
}

client::Future<bool> TrashBins::MakeRoom(DiskShortage shortage, Grace grace) {
  const auto locate = [this, path = shortage.path] {
    return absl::StatusOr<std::optional<std::string>>(context_.disk.MountPointOf(path));
  };
  KEELSON_AWAIT_VALUE(mount_point, context_.workers.Run(locate));
  KEELSON_AWAIT_VALUE(entries, List());
  std::vector<std::string> chosen;
  for (const Entry& entry : entries) {
    if (shortage.bytes <= 0 || entry.mount_point != mount_point || pinned_.contains(entry.at) ||
        (grace == Grace::kRespect && IsInGrace(entry)))
      continue;
    chosen.push_back(entry.at);
    shortage.bytes -= *entry.bytes;
  }
  if (shortage.bytes > 0) co_return false;
  for (const std::string& at : chosen) KEELSON_AWAIT_OK(Erase(at, "other data needs the space"));
  co_return !chosen.empty();
}

client::Future<Done> TrashBins::Sweep(const std::vector<Entry>& entries) {
  std::map<std::string, Pressure> pressures;  // By bin.
  for (const Entry& entry : entries) {
    const std::string bin = DirectoryOf(entry.at);
    if (!pressures.contains(bin)) {
      const auto measure = [this, bin] { return absl::StatusOr<Pressure>(PressureAt(bin)); };
      KEELSON_AWAIT_VALUE(pressure, context_.workers.Run(measure));
      pressures[bin] = pressure;
    }
    const bool has_expired =
        context_.now() >= (kMutantTrashExpiresAtOnce ? entry.deleted : entry.expires);
    const bool gives_way =
        pressures[bin] >= (IsInGrace(entry) ? Pressure::kFull : Pressure::kShort);
    if (!has_expired && !gives_way) continue;
    KEELSON_AWAIT(Erase(entry.at, has_expired ? "its time is over" : "the disk is short of space"));
    pressures.clear();
  }
  co_return Done();
}

Background TrashBins::SweepForever() {
  constexpr absl::Duration kInterval = absl::Seconds(2);
  constexpr int kRoundsPerScan = 300;
  std::vector<Entry> entries;
  for (int round = 0; true; round = (round + 1) % kRoundsPerScan) {
    if (!engine_directory_) {
      KEELSON_AWAIT(LocateEngine());
      changed_ = true;
    }
    if (std::exchange(changed_, false) || round == 0) {
      KEELSON_AWAIT_RESULT(scanned, Scan());
      Listing listing = std::move(scanned).value_or(Listing());
      for (const std::string& at : listing.remains) KEELSON_AWAIT(EraseRemains(at));
      entries = std::move(listing.entries);
    }
    KEELSON_AWAIT(Sweep(entries));
    KEELSON_AWAIT(context_.loop.Sleep(kInterval));
  }
}

}  // namespace keelson::agent
