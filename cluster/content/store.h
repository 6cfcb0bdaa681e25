// The data directories of one host, and the files that are on their way into them.
//
//   DIRECTORY/data/NAME/                  a volume, or a link to a directory that is used in place
//   DIRECTORY/content/NAME/delivered      what has been delivered to it
//   DIRECTORY/content/NAME/blobs/SHA256   manifests, uploaded files, and files that were replaced
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "cluster/content/blobs.h"
#include "cluster/content/manifest.h"
#include "cluster/model/mount_spec.h"

namespace keelson::content {

// One service's mount of a volume.
struct Delivery {
  std::string volume = {};
  std::string service = {};
  model::DataContent content = {};
};

// What a delivery does. Paths are relative to the mount.
struct Outcome {
  std::vector<std::string> missing = {};  // The blobs that the host needs first.
  int64_t changes = 0;
  std::optional<std::string> last = {};  // The manifest that the mount has received last.
  // As in Merge.
  std::vector<std::string> conflicts = {};
  std::vector<std::string> spared = {};
  std::vector<std::string> copies = {};
};

bool IsVolumeName(const std::string& name);

// Any thread; all functions block. REQUIRES: IsVolumeName() holds for each name of a volume.
class Store {
 public:
  // A larger content is not kept beside its volume once it has been delivered.
  static constexpr uint64_t kLargestKept = uint64_t{64} << 20;
  // Sweep leaves a younger blob alone.
  static constexpr absl::Duration kUploadLifetime = absl::Hours(7 * 24);

  explicit Store(std::string directory) : directory_(std::move(directory)) {}

  Blobs BlobsOf(const std::string& volume) const;

  // Returns what Deliver would do. Makes the changes only if the service has received this manifest
  // before, which is the case after a conflict was resolved: no new container would make them.
  absl::StatusOr<Outcome> Offer(const Delivery& delivery);
  // The same, but never makes a change.
  absl::StatusOr<Outcome> Preview(const Delivery& delivery);
  // Returns the blobs that a delivery to an empty volume lacks.
  absl::StatusOr<Outcome> Stage(const Delivery& delivery) const;

  // Creates the volume if necessary, and merges the content into it, unless that was the service's
  // last one. Changes nothing if blobs are missing. It is safe to repeat after a failure.
  enum class Keep { kIfSmall, kAlways };
  absl::StatusOr<Outcome> Deliver(const Delivery& delivery, Keep keep);

  // Creates an empty directory or file, unless `path` exists. The engine cannot create a mount
  // point inside a read-only mount.
  absl::Status MakeMountPoint(const std::string& volume, const std::string& path, Entry::Kind kind);

  // Notes the files with which release 8a4b631 has filled a volume, unless more is known.
  absl::Status AssumeDelivered(const std::string& volume, const std::string& manifest);

  // Notes that a user downloads `path`. If a container deletes one of those files later, no
  // delivery brings it back.
  absl::Status NoteFetch(const std::string& volume, const std::string& path);

  // Creates a volume that its user fills. With `in_place` the volume is that existing directory,
  // and nothing is ever delivered to it. AlreadyExists if the host has other data of that name.
  absl::Status Create(const std::string& volume, const std::optional<std::string>& in_place);
  // Removes the old blobs that none of a volume's last deliveries needs.
  void Sweep(absl::Time now);

  struct State;

 private:
  enum class Mode { kPreview, kOffer, kDeliver };

  std::string VolumePath(const std::string& volume) const;
  // The directory in a mirror (cluster/mirror/contents.h) that has the volume and its state.
  std::optional<std::string> MirroredPath(const std::string& volume) const;
  std::string StatePath(const std::string& volume) const;
  std::mutex& MutexOf(const std::string& volume);
  absl::StatusOr<State> Load(const std::string& volume) const;
  absl::Status Save(const std::string& volume, const State& state) const;
  absl::StatusOr<Outcome> Run(const Delivery& delivery, Mode mode, Keep keep);
  absl::Status Prepare(const Delivery& delivery, const State& state) const;
  void SweepVolume(const std::string& volume, absl::Time now);

  const std::string directory_;
  std::mutex mutex_;  // guards the map
  std::map<std::string, std::mutex> volume_mutexes_;
};

}  // namespace keelson::content
