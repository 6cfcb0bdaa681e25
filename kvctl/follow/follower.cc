#include "kvctl/follow/follower.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvctl/follow/compare.h"
#include "kvctl/follow/copy.h"
#include "kvctl/follow/etcd_target.h"
#include "kvctl/follow/feeder.h"
#include "kvctl/follow/fence.h"
#include "kvctl/follow/keelson_target.h"

namespace keelson::kvctl::follow {
namespace {

// Each Attempt reads the state of both sides again, and runs until an error. OK means that the
// target has been promoted.
class Follower {
 public:
  Follower(Side& source, Side& target)
      : world_(source.world()), source_(source), target_(target), users_(source) {}

  absl::Status Attempt() {
    KEELSON_TRY_VALUE(status, target_.ReadStatus());
    return target_.is_etcd() ? AttemptEtcd() : AttemptKeelson(status);
  }

  // Says each cause once, until the target has caught up again.
  void Report(const absl::Status& error) {
    const std::string text = absl::IsAborted(error) ? std::string(error.message())
                                                    : absl::StrCat(error.message(), "; retrying");
    const absl::Duration now = world_.Now();
    if (text == reported_ || (!reported_.empty() && now < reported_at_ + absl::Seconds(10))) return;
    reported_ = text;
    reported_at_ = now;
    world_.Say(absl::StrCat("Following is paused: ", text, "."));
  }

  bool has_begun() const { return has_begun_; }

 private:
  absl::Status AttemptKeelson(const v1::FollowStatus& status) {
    const v1::FollowRecord& record = status.record();
    // A supervisor may start the command again after the switch.
    if (record.mode() == v1::FOLLOW_PRIMARY && (has_begun_ || source_.IsNamedIn(record.note())))
      return absl::OkStatus();
    const bool is_switching =
        record.mode() == v1::FOLLOW_SWITCHING || record.mode() == v1::FOLLOW_FORCING;
    has_begun_ = has_begun_ || is_switching;
    if (is_switching) return absl::AbortedError("a switch is in progress, or was interrupted");
    KEELSON_TRY(CheckPair(source_, target_));
    KEELSON_TRY_VALUE(origin, source_.ReadStatus());
    KEELSON_TRY(CheckSourceIsPrimary(source_, origin, target_));
    KEELSON_TRY_VALUE(mode, ModeToBeginWith(status, origin));
    KeelsonTarget target(target_, status);
    const bool is_noted = record.note().SerializeAsString() == source_.AsPeer().SerializeAsString();
    const bool must_copy = mode == v1::FOLLOW_COPYING && !IsComplete(target);
    // A copy needs an epoch of its own, because two snapshots must not mix.
    if (must_copy || record.mode() != mode || (!is_noted && !has_begun_))
      KEELSON_TRY(target.Pass(mode, source_.AsPeer()));
    has_begun_ = true;
    absl::Status ended = must_copy ? CopyAndFeed(target) : FeedKeelson(target, nullptr);
    while (absl::IsOutOfRange(ended)) ended = CopyAndFeed(target);
    return UnlessSwitched(target_, target.record().epoch(), ended);
  }

  // Whether the target has all revisions up to its own, though they may not be compared yet.
  bool IsComplete(const KeelsonTarget& target) const {
    return target.record().mode() == v1::FOLLOW_FOLLOWING ||
           copied_epoch_ == target.record().epoch();
  }

  absl::StatusOr<v1::FollowMode> ModeToBeginWith(const v1::FollowStatus& status,
                                                 const v1::FollowStatus& origin) {
    const v1::FollowRecord& record = status.record();
    if (record.mode() == v1::FOLLOW_PRIMARY) {
      KEELSON_TRY_VALUE(with_users, target_.ReadStatus(/*with_users=*/true));
      if (status.revision() == 1 && with_users.users().users().empty()) return v1::FOLLOW_COPYING;
      return Refusal(absl::StrCat("it is not empty: it has revision ", status.revision(), " and ",
                                  with_users.users().users_size(), " users"));
    }
    if (record.note().peer_id() != source_.id()) {
      return Refusal(absl::StrCat("it belongs to the cluster ", absl::Hex(record.note().peer_id()),
                                  ", and the source is ", absl::Hex(source_.id())));
    }
    if (record.mode() != v1::FOLLOW_FENCED) return record.mode();
    // After a planned switch, the former primary has the beginning of its successor's history.
    const v1::FollowNote& handed = source_.is_etcd() ? record.note() : origin.record().note();
    if (handed.equal_at() == status.revision() && handed.forced_at() == 0 &&
        record.note().forced_at() == 0 && (source_.is_etcd() || handed.peer_id() == target_.id())) {
      return v1::FOLLOW_FOLLOWING;
    }
    return Refusal("it is a former primary, and may have writes that the source lacks");
  }

  absl::Status Refusal(const std::string& why) const {
    return target_.Blame(absl::FailedPreconditionError(
        absl::StrCat(why,
                     ". Check that --endpoints names the target, and --from the source; a new "
                     "target needs empty data directories")));
  }

  absl::Status CopyAndFeed(KeelsonTarget& target) {
    // A source that was restored from a backup lacks revisions that the target has kept.
    const bool must_compare = target.revision() > 1;
    auto changes = CopySnapshot(source_, users_, target, IsComplete(target));
    if (absl::IsAborted(changes.status()) && target.record().mode() == v1::FOLLOW_COPYING)
      return absl::FailedPreconditionError("another `kvctl follow` has taken the copy over");
    KEELSON_TRY(changes.status());
    copied_epoch_ = target.record().epoch();
    if (!must_compare) KEELSON_TRY(target.Pass(v1::FOLLOW_FOLLOWING, source_.AsPeer()));
    return FeedKeelson(target, *std::move(changes));
  }

  // Nobody may read or promote a mixture of two histories. The target therefore stays COPYING until
  // it has been compared, so that a killed command cannot skip the comparison.
  absl::Status FeedKeelson(KeelsonTarget& target, std::unique_ptr<Changes> changes) {
    return Feed(target, std::move(changes), [&](Feeder& feeder) {
      if (target.record().mode() != v1::FOLLOW_COPYING) return absl::OkStatus();
      world_.Say("Comparing all keys of the two sides.");
      KEELSON_TRY(feeder.CompareWhileFeeding());
      return target.Pass(v1::FOLLOW_FOLLOWING, source_.AsPeer());
    });
  }

  absl::Status AttemptEtcd() {
    KEELSON_TRY(CheckPair(source_, target_));
    KEELSON_TRY_VALUE(origin, source_.ReadStatus());
    const v1::FollowNote& note = origin.record().note();
    if (origin.record().mode() != v1::FOLLOW_PRIMARY && note.peer_id() == target_.id() &&
        (origin.record().mode() == v1::FOLLOW_FENCED ? note.equal_at() != 0 : has_begun_)) {
      return absl::OkStatus();
    }
    KEELSON_TRY(CheckSourceIsPrimary(source_, origin, target_));
    KEELSON_TRY(CheckIsRestored(origin));
    if (!keeper_) keeper_.emplace(target_, /*is_of_switch=*/false);
    keeper_->Confirm();
    has_begun_ = true;
    KEELSON_TRY(keeper_->Lock());
    KEELSON_TRY_VALUE(status, target_.ReadStatus());
    EtcdTarget target(target_, source_, *keeper_, status.revision());
    absl::Status ended = Feed(target, nullptr, [](Feeder&) { return absl::OkStatus(); });
    keeper_->Unlock();
    if (!absl::IsOutOfRange(ended)) return ended;
    return absl::FailedPreconditionError(absl::StrCat(
        "the source has compacted the revisions after ", target.revision(), ", which etcd lacks.",
        " Restore etcd from a new snapshot; --save-snapshot saves one"));
  }

  // Nothing is written to an etcd that holds other data, not even the lock.
  absl::Status CheckIsRestored(const v1::FollowStatus& origin) {
    if (has_begun_) return absl::OkStatus();
    KEELSON_TRY_VALUE(status, target_.ReadStatus());
    KEELSON_TRY_VALUE(fence, ReadFence(target_, source_.id()));
    if (fence.is_up) {
      return target_.Blame(absl::FailedPreconditionError(
          "it is the fenced etcd of an earlier switch, which cannot follow. Restore a new etcd; "
          "--save-snapshot saves its snapshot"));
    }
    const absl::Status equal = CompareBriefly(source_, target_, status.revision());
    // The snapshot of a new source is empty too. A long history would take etcd too long.
    constexpr int64_t kMaxReplayed = 10'000;
    const bool is_empty = status.revision() == 1 && origin.revision() > kMaxReplayed;
    if (!is_empty && (equal.ok() || IsTransient(equal))) return equal;
    if (!is_empty && !absl::IsDataLoss(equal) && !absl::IsOutOfRange(equal)) return equal;
    return absl::FailedPreconditionError(absl::StrCat(
        "the target is etcd, which must begin as a recent snapshot of the source. Stop it, and run "
        "this command with --save-snapshot FILE",
        is_empty ? "" : absl::StrCat(". The check found: ", equal.message())));
  }

  absl::Status Feed(Target& target, std::unique_ptr<Changes> changes,
                    absl::FunctionRef<absl::Status(Feeder&)> on_caught_up) {
    Feeder feeder(source_, users_, target, std::move(changes));
    for (bool has_said = false;;) {
      const absl::Status stepped = feeder.Step();
      // On a slow link a call waits behind the watch, whose progress must not be thrown away.
      if (absl::IsDeadlineExceeded(stepped)) {
        Report(stepped);
        feeder.ForgetCatchingUp();
        has_said = false;
        continue;
      }
      KEELSON_TRY(stepped);
      if (!feeder.has_caught_up() || std::exchange(has_said, true)) continue;
      KEELSON_TRY(on_caught_up(feeder));
      reported_.clear();
      world_.Say(absl::StrCat("The target has caught up at revision ", target.revision(),
                              ", and follows the source."));
    }
  }

  World& world_;
  Side& source_;
  Side& target_;
  UserReader users_;
  std::optional<EtcdKeeper> keeper_;
  bool has_begun_ = false;
  std::optional<uint64_t> copied_epoch_;  // The epoch in which this command has completed a copy.
  std::string reported_;
  absl::Duration reported_at_;
};

}  // namespace

absl::Status CheckPair(Side& source, Side& target) {
  if (target.id() == 0) KEELSON_TRY(target.ReadStatus().status());
  if (source.id() == 0) KEELSON_TRY(source.ReadStatus().status());
  if (source.id() == target.id()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the source and the target have the same cluster id, ", absl::Hex(source.id()),
        ". --endpoints names the target, and --from the source. If they are two clusters, start "
        "the target with another --initial-cluster-token"));
  }
  if (!source.is_etcd() || !target.is_etcd()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "neither side is a Keelson cluster that can follow. If one is Keelson, upgrade it");
}

absl::Status UnlessSwitched(Side& target, uint64_t epoch, const absl::Status& error) {
  if (error.ok() || IsTransient(error)) return error;
  KEELSON_TRY_VALUE(now, target.ReadStatus());
  if (now.record().epoch() == epoch || now.record().mode() == v1::FOLLOW_COPYING) return error;
  return absl::AbortedError("a switch is in progress, or has just ended");
}

absl::StatusOr<Comparison> Verify(Side& source, Side& target) {
  KEELSON_TRY(CheckPair(source, target));
  KEELSON_TRY_VALUE(status, target.ReadStatus());
  const v1::FollowMode mode = status.record().mode();
  if (mode == v1::FOLLOW_COPYING || (mode == v1::FOLLOW_PRIMARY && !target.is_etcd())) {
    return target.Blame(absl::FailedPreconditionError(
        mode == v1::FOLLOW_COPYING ? "it is still being copied" : "it follows no cluster"));
  }
  auto comparison = CompareAll(source, target, [] { return absl::OkStatus(); });
  if (comparison.ok()) return comparison;
  if (!absl::IsOutOfRange(comparison.status()))
    return UnlessSwitched(target, status.record().epoch(), comparison.status());
  return absl::FailedPreconditionError(
      "the source has compacted the target's revision; check that `kvctl follow` runs");
}

absl::StatusOr<FollowEnd> Follow(Side& source, Side& target, bool awaits_target) {
  World& world = source.world();
  Follower follower(source, target);
  while (true) {
    const absl::Status ended = follower.Attempt();
    if (ended.ok()) return FollowEnd::kPromoted;
    if (world.IsStopped()) return FollowEnd::kInterrupted;
    const bool may_pass = IsTransient(ended) || absl::IsResourceExhausted(ended);
    if (!absl::IsAborted(ended) && !(may_pass && (follower.has_begun() || awaits_target)))
      return ended;
    if (follower.has_begun()) follower.Report(ended);
    world.Wait(absl::Milliseconds(absl::IsResourceExhausted(ended) ? 1000 : 100));
  }
}

}  // namespace keelson::kvctl::follow
