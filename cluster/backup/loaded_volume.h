// Finds the `load` commands that exit with 0 although the dump has not reached the volume.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cluster/model/backup_records.h"

namespace keelson::backup {

// All functions block.
class LoadedVolume {
 public:
  // Looks at `directory` after the load of the file `dump`, while the service still runs.
  LoadedVolume(const model::VolumeBackup& backup, const std::string& dump, std::string directory);

  // REQUIRES: the service has stopped.
  absl::Status Check() const;

 private:
  std::string name_;
  std::string directory_;
  bool had_files_;
  int64_t dump_size_ = 0;
  std::vector<std::string> copies_;  // The files of the volume that have the size of the dump.
};

}  // namespace keelson::backup
