// The description of a log that a host has kept after removing its container.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "cluster/model/ids.h"

namespace keelson::model {

// DATA-DIR/logs/CONTAINER.json on the host; the store does not have it.
struct KeptLog {
  std::string container = {};  // The engine's id.
  SlotId slot = {};
  AllocationId allocation = {};
  bool failed = false;  // The container had failed; otherwise it was only replaced or removed.
  Millis removed = 0;
  int64_t bytes = 0;  // The size of the log's file.
  friend bool operator==(const KeptLog&, const KeptLog&) = default;
};

std::string ToJson(const KeptLog& log);
absl::StatusOr<KeptLog> ReadKeptLog(std::string_view json);

}  // namespace keelson::model
