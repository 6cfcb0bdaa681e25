// The steps of a switch that both kinds of target share.
#pragma once

#include <cstdint>

#include "kvctl/follow/feeder.h"
#include "kvctl/follow/fence.h"

namespace keelson::kvctl::follow {

class Handover {
 public:
  Handover(Side& source, Target& target, absl::Duration max_pause)
      : world_(source.world()),
        source_(source),
        target_(target),
        max_pause_(max_pause),
        users_(source),
        feeder_(source, users_, target, nullptr) {}

  // Does all that takes long, while the source still serves.
  absl::Status Prepare();
  // Afterwards the target equals the fenced source.
  absl::StatusOr<FenceState> FenceAndCatchUp(uint64_t attempt, absl::Duration deadline);

 private:
  absl::Status Match(UserReader::Doubt doubt, absl::Duration deadline);

  World& world_;
  Side& source_;
  Target& target_;
  const absl::Duration max_pause_;
  UserReader users_;
  Feeder feeder_;
};

}  // namespace keelson::kvctl::follow
