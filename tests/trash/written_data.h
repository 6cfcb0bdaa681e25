// Lets each running container write to its volumes all the time, and checks the rules of README.md.
//
// Writes are numbered, and each continues the one that it finds. A volume has one file with the
// number of its last write, which stands for all writes before it. An empty volume has 0.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/mirror/sim_mirrors.h"

namespace keelson::sim {

class WrittenData {
 public:
  // All outlive the world's events. `mirrors` may be null.
  WrittenData(SimCluster& cluster, const Rules& rules, const SimMirrors::Hosts& hosts,
              SimMirrors* mirrors);

  // Absent if a container of the host could not mount the volume.
  static std::optional<int64_t> ContentOf(SimHost& host, const std::string& volume);
  int64_t NewestOf(const std::string& volume) { return newest_[volume]; }
  // Whether the newest write to the volume builds on `write`.
  bool Contains(const std::string& volume, int64_t write);

  // A user has asked that the volume continue from `content`, once.
  void Allow(const std::string& volume, int64_t content) { allowed_.emplace(volume, content); }
  // A user was told that the volume is no longer deleted.
  void ForbidEmpty(const std::string& volume) { allowed_.erase({volume, 0}); }
  // `name` is that of a volume or of an entry of the trash.
  void AllowPurge(const std::string& name) { purged_[name] = cluster_.world().now(); }

  // Call it before each change of an agent's disk.
  void CheckNothingIsLost();
  // In a quiet cluster: empty if a user can reach every write.
  std::string Trouble() const;

 private:
  struct Place {
    SimHost* host = nullptr;  // Null in a mirror.
    std::string path = {};
    std::string name = {};  // Of the volume or of the entry; empty in the middle of a conversion.
    std::optional<model::DeletedVolume> deleted = {};
  };
  // The last write of a history. Every other write is contained in one of these.
  struct Tip {
    std::string volume = {};
    std::vector<Place> places = {};  // At the last check.
  };

  void Tick();
  void NoteRestores();
  void Write(SimHost& host, const std::string& volume);
  // Returns false if the host has not heard yet that a restore has replaced its copy.
  bool CheckFound(const SimHost& host, const std::string& volume, int64_t found);
  std::optional<Place> PlaceOf(SimHost& host, const std::string& path);
  std::map<int64_t, std::vector<Place>> FindPlaces();
  bool MayEnd(const Place& place);

  SimCluster& cluster_;
  const Rules& rules_;
  const SimMirrors::Hosts& hosts_;
  SimMirrors* const mirrors_;
  std::vector<int64_t> parents_{0};  // By write.
  std::map<int64_t, Tip> tips_;
  std::map<std::string, int64_t> newest_;      // By volume.
  std::map<std::string, int64_t> written_in_;  // By volume: the latest generation with a write.
  std::multiset<std::pair<std::string, int64_t>> allowed_;
  std::map<std::string, Instant> purged_;
  // By volume and generation: the content of the backup, until a container has found it.
  std::map<std::pair<std::string, int64_t>, std::optional<int64_t>> restored_;
  std::set<std::pair<std::string, std::string>> replaced_;  // Volumes and hosts.
  std::map<std::string, model::DeletedVolume> entries_;     // By their text.
};

}  // namespace keelson::sim
