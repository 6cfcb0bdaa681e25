// An entry of a host's trash (cluster/agent/TRASH.md). It lies beside the data, not in the store.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cluster/model/volume.h"

namespace keelson::model {

// The name in HostInfo::features. An agent without it deletes at once.
inline constexpr char kTrashFeature[] = "trash";

struct DeletedVolume {
  enum class Cause {
    kRemoved,    // A user has removed the valid copy.
    kOutdated,   // A user has removed another copy.
    kMoved,      // The data lives on in a new copy.
    kConverted,  // The same.
    kRestored,   // A backup has replaced it.
    kEphemeral,  // The service has started empty.
  };

  std::string name = {};
  Millis deleted = 0;  // Unique on its host.
  Millis expires = 0;
  Cause cause = Cause::kRemoved;
  bool is_directory = false;  // Of a project. Otherwise it is a volume of the engine.
  std::string app = {};       // Only admins have access if this is no valid name.
  std::map<std::string, std::string> labels = {};
  std::map<std::string, std::string> driver_options = {};
  // The newest record at that time, which is that of this copy only with kRemoved.
  std::optional<Volume> record = {};
  std::optional<int64_t> bytes = {};  // Only in a listing.

  // "shop_rows@20270131-030000.000". No volume has such a name.
  std::string id() const;
  // Whether a successor began with the same data.
  bool is_redundant() const { return cause == Cause::kMoved || cause == Cause::kConverted; }
  friend bool operator==(const DeletedVolume&, const DeletedVolume&) = default;
};
void Describe(Fields<DeletedVolume>& field);
std::span<const std::string_view> NamesOf(DeletedVolume::Cause);

}  // namespace keelson::model
