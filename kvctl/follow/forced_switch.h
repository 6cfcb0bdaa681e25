// `kvctl follow switch --force`: promotes a Keelson cluster without its source.
#pragma once

#include <cstdint>
#include <optional>

#include "kvctl/follow/side.h"

namespace keelson::kvctl::follow {

struct ForcedSwitch {
  // The source's writes after this revision are lost.
  int64_t last_revision = 0;
  // The target has all writes that the source had acknowledged before this time, if it is known.
  std::optional<int64_t> complete_until_ms;
  // The source has had at least this revision.
  int64_t source_revision = 0;
  int64_t revision = 0;  // of the new primary
  bool is_source_fenced = false;
  bool is_source_etcd = false;
};

// Refuses while the source responds. A later call completes an interrupted one, and fences the
// former primary if that has returned.
absl::StatusOr<ForcedSwitch> ForceSwitch(Side& source, Side& target);

}  // namespace keelson::kvctl::follow
