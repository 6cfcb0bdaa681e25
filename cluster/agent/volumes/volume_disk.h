// The files of this host's volumes, whatever their kind.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/drivers/engine/volume_api.h"
#include "cluster/model/volume.h"

namespace keelson::agent {

// Any thread; all functions block. `record` gives the kind of the volume, and its host path.
class VolumeDisk {
 public:
  struct Location {
    std::string path = {};  // Of a directory or, for a host path, perhaps of a file.
    bool is_users = false;  // A user has chosen the path, so Remove leaves its files alone.
    std::optional<engine::Volume> in_engine = {};
  };

  // `docker` outlives it. `directory` is the agent's data directory.
  VolumeDisk(const engine::Docker& docker, std::string directory)
      : docker_(docker), directory_(std::move(directory)) {}

  // NotFound if the host lacks the volume. FailedPrecondition if only its driver reaches the files.
  absl::StatusOr<Location> Find(const std::string& name, const model::Volume& record) const;
  // What the host remembers of the deliveries to a directory of a project (cluster/content).
  std::string DeliveriesOf(const std::string& name) const {
    return directory_ + "/content/" + name;
  }

  // Fails if Create would meet existing data. Returns a path on the volume's future disk.
  // `like` has the driver's options and the labels for a volume of the engine.
  absl::StatusOr<std::string> CheckVacant(const std::string& name, const model::Volume& record,
                                          const engine::Volume& like) const;
  // Returns the path for the files. Its parent exists afterwards. It is safe to repeat.
  absl::StatusOr<std::string> Create(const std::string& name, const model::Volume& record,
                                     const engine::Volume& like) const;
  // Fails unless the files of the host path lie in one of `trees`, which are results of Create.
  absl::Status CheckInside(const std::string& name, const model::Volume& record,
                           const std::vector<std::string>& trees) const;

  // Unavailable if a container that has not exited can write to the volume.
  absl::Status CheckIdle(const std::string& name, const model::Volume& record) const;
  // Deletes a copy that Create has made and no container has used. All others go to the trash.
  absl::Status Remove(const std::string& name, const model::Volume& record) const;
  // The same, but it also empties a user's path.
  absl::Status RemoveIncomplete(const std::string& name, const model::Volume& record) const;

 private:
  // Nothing for a volume of the engine.
  std::optional<std::string> PlainPathOf(const std::string& name,
                                         const model::Volume& record) const;

  const engine::Docker& docker_;
  const std::string directory_;
};

}  // namespace keelson::agent
