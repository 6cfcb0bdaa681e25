// The entries of a host's trash, and when they end (TRASH.md).
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/disk_shortage.h"
#include "cluster/agent/agent_log.h"
#include "cluster/agent/background.h"
#include "cluster/agent/monitors/sensors.h"
#include "cluster/agent/volumes/trash_files.h"
#include "cluster/drivers/engine/link.h"
#include "cluster/drivers/engine/workers.h"

namespace keelson::agent {

struct TrashLimits {
  absl::Duration retention = absl::Hours(72);
  // A disk is short of space if both less than this and less than a tenth of it are free.
  int64_t min_free_bytes = int64_t{5} << 30;
  // For this time, the only copy of some data stays on a disk that is short of space but not full.
  absl::Duration grace = absl::Hours(1);
};

struct TrashContext {  // the references outlive everything that the loop runs
  client::EventLoop loop;
  engine::Link& link;
  engine::Workers& workers;
  Disk& disk;
  Trees& trees;
  Sensors& sensors;
  std::string data_directory = {};
  std::function<model::Millis()> now = {};
  AgentLog log = {};
  TrashLimits limits = {};
};

// Loop thread only. It lives as long as the loop runs anything.
class TrashBins {
 public:
  struct Entry : model::DeletedVolume {
    std::string at = {};  // Its directory.
    std::optional<std::string> mount_point = {};
  };

  // `context` outlives it.
  explicit TrashBins(const TrashContext& context) : context_(context) {}

  void Start() { scope_.Spawn(SweepForever()); }
  const TrashFiles& files() const { return files_; }

  // The one way into the trash. Sets the times of `volume`, and yields the entry's directory.
  // ResourceExhausted if the disk is so full that the entry would not stay.
  client::Future<std::string> Put(model::DeletedVolume volume, VolumeFiles from,
                                  TrashFiles::Transfer transfer);
  // Reads the disk. The entries come in the order in which they give way.
  client::Future<std::vector<Entry>> List();
  client::Future<Entry> Find(std::string id);
  client::Future<Done> Purge(std::string id);

  // Nothing erases a pinned entry. Returns false if it is pinned already.
  bool Pin(const std::string& at) { return pinned_.insert(at).second; }
  void Unpin(const std::string& at);

  // Erases entries if they can make up for the shortage, and otherwise none. Yields whether it has.
  enum class Grace { kRespect, kIgnore };
  client::Future<bool> MakeRoom(DiskShortage shortage, Grace grace = Grace::kIgnore);
  // What MakeRoom can free on the file system of the data directory, as of the last listing.
  int64_t reclaimable_bytes() const { return reclaimable_bytes_; }

 private:
  enum class Pressure { kNone, kShort, kFull };
  struct Listing {
    std::vector<Entry> entries = {};
    std::vector<std::string> remains = {};
    int64_t reclaimable_bytes = 0;
  };

  // These two block.
  Listing ReadBins(const std::optional<std::string>& engine,
                   const std::map<std::string, int64_t>& sizes) const;
  Pressure PressureAt(std::string path) const;

  client::Future<Done> LocateEngine();
  client::Future<Listing> Scan();
  bool IsInGrace(const Entry& entry) const;
  client::Future<Done> Erase(std::string at, const char* reason);
  client::Future<Done> EraseRemains(std::string at);
  client::Future<Done> Sweep(const std::vector<Entry>& entries);
  Background SweepForever();

  const TrashContext& context_;
  const TrashFiles files_{context_.disk, context_.trees};
  std::optional<std::string> engine_directory_;
  std::set<std::string> pinned_;
  std::map<std::string, int64_t> sizes_;  // By directory.
  int64_t reclaimable_bytes_ = 0;
  model::Millis last_deletion_ = 0;
  bool changed_ = true;  // since the sweep has last read the disk
  Scope scope_;
};

}  // namespace keelson::agent
