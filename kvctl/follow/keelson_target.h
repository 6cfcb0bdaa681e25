// A Keelson cluster as the target. Its log decides between commands: each entry names the epoch
// that this object has read, and is refused after any later transition.
#pragma once

#include <cstdint>
#include <utility>

#include "kvctl/follow/target.h"

namespace keelson::kvctl::follow {

class KeelsonTarget final : public Target {
 public:
  KeelsonTarget(Side& side, const v1::FollowStatus& status)
      : side_(side),
        record_(status.record()),
        revision_(status.revision()),
        compact_revision_(status.compact_revision()) {}

  Side& side() override { return side_; }
  int64_t revision() const override { return revision_; }
  int64_t compact_revision() const override { return compact_revision_; }
  absl::Status Apply(Revisions revisions) override;
  absl::Status SetLeases(const v1::FollowLeases& leases) override;
  absl::Status SetUsers(const v1::FollowUsers& users, const Meanwhile& meanwhile) override;
  // While the target copies, this may raise its revision.
  absl::Status Compact(int64_t revision) override;
  absl::StatusOr<v1::FollowResult> Beat(const v1::FollowBeat& beat) override;

  const v1::FollowRecord& record() const { return record_; }
  absl::Status Pass(v1::FollowMode mode, const v1::FollowNote& note, int64_t revision = 0) {
    return side_.Pass(&record_, mode, note, revision);
  }

 private:
  absl::StatusOr<v1::FollowResult> Write(v1::FollowEntry entry);
  absl::Status WriteInParts(const v1::FollowRevision& revision);

  Side& side_;
  v1::FollowRecord record_;
  int64_t revision_;
  int64_t compact_revision_;
};

}  // namespace keelson::kvctl::follow
