// Local data: which mounts of a container hold some, and the record of each (README.md,
// "Volumes"). "Volume" means all of DataKind here, not only the engine's volumes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/model/allocation.h"

namespace keelson::model {

// Where the valid copy of a volume is. An agent reports it for the volumes of its host, and the
// scheduler stores the newest report as the volume's record.
struct Volume {
  std::string host = {};
  SlotId owner = {};  // The slot whose container used this generation first.
  DataKind kind = DataKind::kNamedVolume;
  std::string path = {};  // As in DataMount.
  // Grows each time the volume starts empty or moves. It is at least the time of that decision,
  // so that it also grows across a restore of the store.
  int64_t generation = 0;
  // The agent came across the data. The scheduler did not decide that it replaces other copies.
  bool adopted = false;
  std::optional<Millis> removed = {};  // When a user removed the valid copy.
  // Only in a report: no container has used this generation, and none will until the record has it.
  // The value is the newest generation that it may replace.
  std::optional<int64_t> proposed = {};
  bool copied = false;                     // This generation began with the data of another one.
  std::optional<std::string> mirror = {};  // The mirror whose image holds this generation.
  // By slot ("shop/db/1"): the host name under which it has used the data; see slot_hostname.h.
  StringMap hostnames = {};
  Origin origin = {};

  // Whether this describes a later state than `other`.
  bool IsNewerThan(const Volume& other) const;
  friend bool operator==(const Volume&, const Volume&) = default;
};
void Describe(Fields<Volume>& field);
std::string ToJson(const Volume& volume);
absl::StatusOr<Volume> ReadVolume(std::string_view json);

// One volume, as a container mounts it.
struct DataMount {
  std::string name = {};
  DataKind kind = DataKind::kNamedVolume;
  // Of a host path: the path. Of an anonymous volume: its target in the container. In the record of
  // a project's directory: the path at which it is used in place, if it is.
  std::string path = {};
  bool external = false;   // Keelson neither creates nor removes it.
  bool ephemeral = false;  // It may start empty on another host at any time.
};

// The volumes that `spec` mounts in `slot`, without shared storage. Those that only its image
// declares are not known here; see ImageVolumeOf.
std::vector<DataMount> DataOf(const SlotId& slot, const ServiceSpec& spec,
                              const VolumeSpecs& volumes);
inline std::vector<DataMount> DataOf(const Allocation& allocation) {
  return DataOf(allocation.slot, *allocation.spec, allocation.volumes);
}

// The volume for the image's `VOLUME target`. Nothing if `spec` mounts something else there.
std::optional<DataMount> ImageVolumeOf(const SlotId& slot, const ServiceSpec& spec,
                                       const std::string& target);

// "shop_db_1_var_lib" for the target /var/lib. With the target "/", the prefix of all such names.
std::string AnonymousVolumeName(const SlotId& slot, std::string_view target);
// The same with a hash of the target, because /a/b and /a_b have the same usual name.
std::string DistinctVolumeName(const SlotId& slot, std::string_view target);
// The one of the two that an anonymous `mount` uses.
std::string AnonymousVolumeName(const SlotId& slot, const MountSpec& mount);

// Whether every host reaches the same data through this volume, as with NFS.
bool IsSharedStorage(const VolumeSpec& volume);

// Whether containers of both services write to one named volume, directory or host path.
bool WriteToSameData(const ServiceSpec& one, const ServiceSpec& other);

// Whether one of the two absolute paths is, or lies below, the other.
bool PathsOverlap(std::string_view a, std::string_view b);

}  // namespace keelson::model
