// What the blocking parts of backups need of their host, and where they keep their files.
//
//   DATA-DIR/backup/stage/APP/VOLUME/   a snapshot on its way to the target
//   DATA-DIR/backup/runs/RUN/SNAPSHOT/  fetched volumes
//   DATA-DIR/backup/cache/              restic's cache
//   DATA-DIR/backup-notes/              what the next agent must finish after a crash
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/drivers/engine/docker.h"
#include "cluster/model/volume.h"

namespace keelson::backup {

using Cancelled = std::function<bool()>;

// Any thread.
struct Site {
  const engine::Docker& docker;
  std::string data_directory = {};
  // As agent::Containers::Hold and Release. They return at once.
  std::function<void(const model::AllocationId& id, std::function<void()> overruled)> hold = {};
  std::function<void(const model::AllocationId& id)> release = {};
  // Services that have stopped for a backup start again if the target fails for this long.
  absl::Duration max_outage_of_stop = absl::Minutes(1);

  std::string Scratch(const std::string& name) const { return data_directory + "/backup/" + name; }
  std::string Notes(const std::string& name) const {
    return data_directory + "/backup-notes/" + name;
  }
  // The record of the project's files that were delivered to a directory; see content/store.h.
  std::string DeliveriesOf(const std::string& volume) const {
    return data_directory + "/content/" + volume + "/delivered";
  }

  // Returns the path of a volume's files, which may not exist. NotFound if the engine lacks it.
  absl::StatusOr<std::string> PathOf(const std::string& name, const model::Volume& record) const;
};

// The name of Site::DeliveriesOf in a snapshot.
inline constexpr char kDeliveriesEntry[] = "delivered";

// A name for a file that stands for the volume.
std::string FileNameOf(const std::string& volume);
// Follows no link at the end of `path`.
bool PathExists(const std::string& path);
std::vector<std::string> EntriesOf(const std::string& directory);
void RemoveTree(const std::string& path);
// Also creates the file's directory.
absl::Status WriteNote(const std::string& path, const std::string& content);

}  // namespace keelson::backup
