// etcd as the target. It has been restored from a snapshot of the source, and gets each later
// revision as one transaction.
#pragma once

#include <cstdint>
#include <span>

#include "absl/container/flat_hash_set.h"
#include "kvctl/follow/etcd_keeper.h"
#include "kvctl/follow/target.h"
#include "kvctl/follow/users.h"

namespace keelson::kvctl::follow {

// A revision of the source can be much larger than a request, such as the deletion of a prefix.
inline constexpr char kEtcdLimitFlags[] = "--max-txn-ops=1000000 --max-request-bytes=10485760";

class EtcdTarget final : public Target {
 public:
  // REQUIRES: `keeper` has the lock, and `revision` was read after it was taken.
  EtcdTarget(Side& side, Side& source, EtcdKeeper& keeper, int64_t revision)
      : side_(side), source_(source), keeper_(keeper), users_(side), revision_(revision) {}

  Side& side() override { return side_; }
  int64_t revision() const override { return revision_; }
  int64_t compact_revision() const override { return compact_revision_; }
  absl::Status Apply(Revisions revisions) override;
  absl::Status SetLeases(const v1::FollowLeases& leases) override;
  absl::Status SetUsers(const v1::FollowUsers& users, const Meanwhile& meanwhile) override;
  absl::Status Compact(int64_t revision) override;
  absl::StatusOr<v1::FollowResult> Beat(const v1::FollowBeat& beat) override;
  void OnSourceConfirmed() override { keeper_.Confirm(); }

 private:
  absl::Status GrantMissingLeases(const Revisions& revisions);
  absl::Status Grant(const v1::FollowLeases& leases);
  absl::Status RevokeIfUnused(int64_t id);
  absl::Status SendWindow(std::span<const v1::FollowRevision> next);
  absl::Status ReadRevision();

  Side& side_;
  Side& source_;
  EtcdKeeper& keeper_;
  UserReader users_;
  int64_t revision_;
  int64_t sent_ = 0;  // the highest revision whose transaction may have been applied
  int64_t compact_revision_ = 0;
  uint64_t beats_ = 0;
  size_t window_ = 1;  // how many transactions are sent at once
  absl::flat_hash_set<int64_t> granted_;
};

}  // namespace keelson::kvctl::follow
