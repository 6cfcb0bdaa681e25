#include "kvctl/follow/feeder.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvctl/follow/compare.h"

namespace keelson::kvctl::follow {
namespace {

constexpr absl::Duration kBeatInterval = absl::Milliseconds(150);
constexpr absl::Duration kMatchInterval = absl::Seconds(1);
// A member that is cut off keeps a watch open, and sends nothing. A large revision on a slow link
// looks the same, so each further watch gets twice the time.
constexpr absl::Duration kMaxSilence = absl::Seconds(20);
constexpr int kMaxSilences = 4;

}  // namespace

absl::Status CheckSourceIsPrimary(const Side& source, const v1::FollowStatus& status,
                                  const Side& target) {
  const v1::FollowRecord& record = status.record();
  if (record.mode() == v1::FOLLOW_PRIMARY) return absl::OkStatus();
  const bool waits_for_target = record.mode() == v1::FOLLOW_FENCED &&
                                record.note().peer_id() == target.id() &&
                                record.note().equal_at() == 0 && record.note().forced_at() == 0;
  if (waits_for_target) return absl::OkStatus();
  return source.Blame(absl::UnavailableError(
      "this cluster is not the primary; `kvctl follow status` shows its mode"));
}

absl::Status Feeder::Beat() {
  for (; !marks_.empty() && marks_.front().revision <= target_.revision(); marks_.pop_front()) {
    beat_.set_reached(marks_.front().beat);
    beat_.set_reached_ms(marks_.front().time_ms);
  }
  KEELSON_TRY_VALUE(result, target_.Beat(beat_));
  KEELSON_TRY_VALUE(status, source_.ReadStatus());
  KEELSON_TRY(CheckSourceIsPrimary(source_, status, target_.side()));
  target_.OnSourceConfirmed();
  if (status.revision() < target_.revision()) {
    return Diverged(absl::StrCat("it has revision ", target_.revision(), ", and the source only ",
                                 status.revision()));
  }
  // Without its newest marks, a target that is far behind only seems older for a moment.
  constexpr size_t kMaxMarks = 10'000;
  if (marks_.size() == kMaxMarks) marks_.pop_back();
  marks_.push_back({result.beat(), result.time_ms(), status.revision()});
  beat_.set_source_revision(status.revision());
  beat_.set_source_position(status.position());
  source_compact_revision_ = status.compact_revision();
  next_beat_ = world_.Now() + kBeatInterval;
  return absl::OkStatus();
}

absl::Status Feeder::CopyRevisions(absl::Duration timeout) {
  if (changes_ == nullptr) {
    // Older etcds forget the deletions of the compaction revision, so a watch must begin above it.
    KEELSON_TRY(CompareBriefly(source_, target_.side(), target_.revision()));
    changes_ = std::make_unique<Changes>(source_, target_.revision() + 1);
    last_progress_ = world_.Now();
  }
  KEELSON_TRY_VALUE(revisions, changes_->Next(timeout));
  std::erase_if(revisions, [&](const auto& one) { return one.number() <= target_.revision(); });
  if (revisions.empty()) {
    if (beat_.source_revision() <= target_.revision()) {
      last_progress_ = world_.Now();
      silences_ = 0;
    }
    if (world_.Now() < last_progress_ + kMaxSilence * (1 << silences_)) return absl::OkStatus();
    silences_ = std::min(silences_ + 1, kMaxSilences);
    return source_.Blame(absl::DeadlineExceededError("the watch has fallen silent"));
  }
  if (revisions.back().number() - target_.revision() != std::ssize(revisions))
    return source_.Blame(absl::UnavailableError("the watch has skipped a revision"));
  KEELSON_TRY(target_.Apply(std::move(revisions)));
  last_progress_ = world_.Now();
  return absl::OkStatus();
}

absl::Status Feeder::Feed(absl::Duration timeout) {
  KEELSON_TRY(CheckNotStopped(world_));
  if (world_.Now() >= next_beat_) KEELSON_TRY(Beat());
  absl::Status status = CopyRevisions(timeout);
  if (!status.ok()) changes_ = nullptr;
  if (IsTransient(status)) {
    source_.NextMember();
  } else if (absl::IsResourceExhausted(status)) {
    KEELSON_TRY(MatchCompaction());  // Nothing else gives a full target room.
  }
  return status;
}

Meanwhile Feeder::meanwhile() {
  return [this] {
    if (world_.Now() < next_feed_) return absl::OkStatus();
    const absl::Duration begin = world_.Now();
    KEELSON_TRY(Feed(absl::ZeroDuration()));
    // The long work gets as much time as the revisions.
    next_feed_ =
        world_.Now() + std::clamp(world_.Now() - begin, absl::Milliseconds(2), kBeatInterval);
    return absl::OkStatus();
  };
}

absl::Status Feeder::CompareWhileFeeding() {
  const Meanwhile feed = [this, due = meanwhile()] {
    absl::Status status = due();
    return IsTransient(status) ? CheckNotStopped(world_) : status;
  };
  return CompareAll(source_, target_.side(), feed).status();
}

absl::Status Feeder::MatchCompaction() {
  const int64_t known = std::max<int64_t>(target_.compact_revision(), 1);
  int64_t compacted = source_compact_revision_;
  if (source_.is_etcd()) {
    etcdserverpb::RangeRequest probe;
    probe.set_key("follow");
    probe.set_revision(known);
    probe.set_serializable(true);
    absl::Status read = source_.Call<etcdserverpb::RangeResponse>(kRangeMethod, probe).status();
    if (!absl::IsOutOfRange(read)) return read;
    KEELSON_TRY_VALUE(asked, AskCompactRevision(source_, known));
    compacted = asked;
  }
  if (compacted <= known || compacted > target_.revision()) return absl::OkStatus();
  return target_.Compact(compacted);
}

absl::Status Feeder::MatchLeasesAndUsers(UserReader::Doubt doubt) {
  KEELSON_TRY(leases_.Match(meanwhile()));
  KEELSON_TRY(meanwhile()());
  KEELSON_TRY_VALUE(users, users_.Read(meanwhile(), doubt));
  // Another command may have written other users meanwhile, which a switch must not rely on.
  if (doubt == UserReader::Doubt::kNever && sent_users_ && AreEqual(*sent_users_, users))
    return absl::OkStatus();
  sent_users_.reset();
  KEELSON_TRY(target_.SetUsers(users, meanwhile()));
  sent_users_ = std::move(users);
  return absl::OkStatus();
}

absl::Status Feeder::Step() {
  KEELSON_TRY(Feed(std::max(next_beat_ - world_.Now(), absl::Milliseconds(1))));
  const absl::Duration begin = world_.Now();
  if (begin < next_match_) return absl::OkStatus();
  KEELSON_TRY(MatchLeasesAndUsers(UserReader::Doubt::kNever));
  KEELSON_TRY(meanwhile()());
  KEELSON_TRY(MatchCompaction());
  // With many leases or a slow link, this takes at most a fifth of the time.
  const absl::Duration pause = 4 * (world_.Now() - begin);
  next_match_ = world_.Now() + std::clamp(pause, kMatchInterval, 30 * kMatchInterval);
  return absl::OkStatus();
}

absl::Status Feeder::CatchUp(absl::Duration deadline) {
  KEELSON_TRY(Beat());
  const int64_t goal = beat_.source_revision();
  while (target_.revision() < goal) {
    if (world_.Now() >= deadline) {
      return absl::DeadlineExceededError(absl::StrCat(
          "the target is still ", goal - target_.revision(), " revisions behind the source"));
    }
    KEELSON_TRY(Feed(absl::Milliseconds(20)));
  }
  return absl::OkStatus();
}

}  // namespace keelson::kvctl::follow
