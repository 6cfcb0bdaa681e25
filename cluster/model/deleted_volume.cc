#include "cluster/model/deleted_volume.h"

#include "absl/time/time.h"
#include "cluster/model/codec.h"

namespace keelson::model {

std::string DeletedVolume::id() const {
  return name +
         absl::FormatTime("@%Y%m%d-%H%M%E3S", absl::FromUnixMillis(deleted), absl::UTCTimeZone());
}

std::span<const std::string_view> NamesOf(DeletedVolume::Cause) {
  static constexpr std::string_view kNames[] = {"removed",   "outdated", "moved",
                                                "converted", "restored", "ephemeral"};
  return kNames;
}

void Describe(Fields<DeletedVolume>& field) {
  field("name", &DeletedVolume::name, kRequired);
  field("deleted", &DeletedVolume::deleted, kRequired);
  field("expires", &DeletedVolume::expires, kRequired);
  field("cause", &DeletedVolume::cause, kAlways);
  field("is_directory", &DeletedVolume::is_directory);
  field("app", &DeletedVolume::app);
  field("labels", &DeletedVolume::labels);
  field("driver_options", &DeletedVolume::driver_options);
  field("record", &DeletedVolume::record);
  field("bytes", &DeletedVolume::bytes);
}

}  // namespace keelson::model
