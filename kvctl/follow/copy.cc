#include "kvctl/follow/copy.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/human_bytes.h"
#include "kvctl/follow/compare.h"
#include "kvctl/follow/snapshot.h"

namespace keelson::kvctl::follow {
namespace {

// Returns the keys that the source has deleted between the target's revision and `compacted`. The
// snapshot has no trace of them.
absl::StatusOr<std::vector<std::string>> FindStaleKeys(const Snapshot& snapshot, int64_t compacted,
                                                       KeelsonTarget& target,
                                                       const Meanwhile& meanwhile) {
  std::vector<std::string> stale;
  if (target.revision() == 1 || target.revision() >= compacted) return stale;
  const std::hash<std::string> hash;
  std::vector<size_t> known;
  KEELSON_TRY(snapshot.ForEachEvent([&](const mvccpb::Event& event) {
    if (event.kv().mod_revision() <= compacted) known.push_back(hash(event.kv().key()));
    return known.size() % 256 == 0 ? meanwhile() : absl::OkStatus();
  }));
  std::ranges::sort(known);
  etcdserverpb::RangeRequest all = AllKeysAt(0);
  all.set_keys_only(true);
  KEELSON_TRY(ForEachPage(target.side(), all, meanwhile, [&](const Pairs& page, bool /*is_last*/) {
    for (const mvccpb::KeyValue& pair : page) {
      if (!std::ranges::binary_search(known, hash(pair.key()))) stale.push_back(pair.key());
    }
    return absl::OkStatus();
  }));
  return stale;
}

// A full target would make the source send one snapshot after the other.
absl::Status CheckHasRoom(KeelsonTarget& target, bool has_missed_compaction) {
  KEELSON_TRY_VALUE(is_full, IsFull(target.side()));
  if (!is_full) return absl::OkStatus();
  // The source has compacted all of the history that this target has.
  if (has_missed_compaction && target.compact_revision() < target.revision())
    KEELSON_TRY(target.Compact(target.revision()));
  return target.side().Blame(absl::ResourceExhaustedError(
      "it has the alarm NOSPACE; check its disk and its --quota-backend-bytes"));
}

// Sends the events of a snapshot as revisions. A watch may begin at the compaction revision, so
// that revision and the one before it need care, and are held back until both are complete.
class Replay {
 public:
  Replay(KeelsonTarget& target, int64_t compacted, std::vector<std::string> stale,
         const Meanwhile& meanwhile)
      : target_(target), compacted_(compacted), stale_(std::move(stale)), meanwhile_(meanwhile) {}

  absl::Status Add(mvccpb::Event event) {
    const int64_t number = event.kv().mod_revision();
    if (number > compacted_ && !has_passed_compaction_) KEELSON_TRY(PassCompaction());
    if (number >= compacted_ - 1 && number <= compacted_) {
      *(number == compacted_ ? at_ : before_).add_events() = std::move(event);
      return absl::OkStatus();
    }
    if (batch_.empty() || batch_.back().number() != number) {
      if (bytes_ >= kBatchBytes * 3 / 4) KEELSON_TRY(Flush());
      batch_.emplace_back().set_number(number);
      batch_.back().set_compacted(number <= compacted_);
    }
    bytes_ += event.ByteSizeLong();
    *batch_.back().add_events() = std::move(event);
    return absl::OkStatus();
  }

  absl::Status Finish() { return has_passed_compaction_ ? Flush() : PassCompaction(); }

 private:
  absl::Status Flush() {
    bytes_ = 0;
    KEELSON_TRY(target_.Apply(std::exchange(batch_, {})));
    return meanwhile_();
  }

  absl::Status PassCompaction() {
    has_passed_compaction_ = true;
    // The compaction has removed the versions that these events delete. No reader sees their
    // placeholders.
    for (const mvccpb::Event& event : at_.events()) {
      if (event.type() != mvccpb::Event::DELETE) continue;
      mvccpb::KeyValue& placeholder = *before_.add_events()->mutable_kv();
      placeholder.set_key(event.kv().key());
      placeholder.set_create_revision(compacted_ - 1);
      placeholder.set_mod_revision(compacted_ - 1);
      placeholder.set_version(1);
    }
    for (std::string& key : stale_) {
      mvccpb::Event& event = *(target_.revision() < compacted_ - 1 ? before_ : at_).add_events();
      event.set_type(mvccpb::Event::DELETE);
      event.mutable_kv()->set_key(std::move(key));
    }
    before_.set_number(compacted_ - 1);
    at_.set_number(compacted_);
    for (v1::FollowRevision* revision : {&before_, &at_}) {
      revision->set_compacted(true);
      if (revision->events_size() > 0) batch_.push_back(std::move(*revision));
    }
    KEELSON_TRY(Flush());
    return compacted_ > 0 ? target_.Compact(compacted_) : absl::OkStatus();
  }

  KeelsonTarget& target_;
  const int64_t compacted_;
  std::vector<std::string> stale_;
  const Meanwhile& meanwhile_;
  v1::FollowRevision before_;
  v1::FollowRevision at_;
  bool has_passed_compaction_ = false;
  Revisions batch_;
  size_t bytes_ = 0;
};

}  // namespace

absl::StatusOr<bool> IsFull(Side& target) {
  KEELSON_TRY_VALUE(listed, target.Call<etcdserverpb::AlarmResponse>(
                                "/etcdserverpb.Maintenance/Alarm", etcdserverpb::AlarmRequest()));
  return std::ranges::any_of(listed.alarms(),
                             [](const auto& one) { return one.alarm() == etcdserverpb::NOSPACE; });
}

absl::StatusOr<std::unique_ptr<Changes>> CopySnapshot(Side& source, UserReader& users,
                                                      KeelsonTarget& target,
                                                      bool has_missed_compaction) {
  World& world = source.world();
  KEELSON_TRY(CheckHasRoom(target, has_missed_compaction));
  if (has_missed_compaction)
    world.Say("The source has compacted revisions that the target lacks, so it is copied again.");
  KEELSON_TRY_VALUE(start, source.ReadStatus());
  auto changes = std::make_unique<Changes>(source, start.revision() + 1);
  const Meanwhile spool = [&] {
    KEELSON_TRY(CheckNotStopped(world));
    return changes->Spool();
  };
  world.Say("Downloading a snapshot of the source.");
  KEELSON_TRY_VALUE(snapshot, users.FetchSnapshot(spool, /*shows_progress=*/true));
  // The users come first, so that the keys are never open to everybody.
  KEELSON_TRY_VALUE(all_users, users.Read(spool, UserReader::Doubt::kNever));
  // Until now the target could be promoted, and from now on the copy needs nothing of the source.
  if (has_missed_compaction)
    KEELSON_TRY(target.Pass(v1::FOLLOW_COPYING, source.AsPeer(), target.revision()));
  KEELSON_TRY(target.SetUsers(all_users, spool));

  world.Say(absl::StrCat("Copying the snapshot of ",
                         HumanBytes(static_cast<int64_t>(snapshot.bytes())), " to the target."));
  KEELSON_TRY_VALUE(compacted, snapshot.CompactRevision());
  KEELSON_TRY_VALUE(stale, FindStaleKeys(snapshot, compacted, target, spool));
  Replay replay(target, compacted, std::move(stale), spool);
  uint64_t done = 0;
  KEELSON_TRY(snapshot.ForEachEvent([&](mvccpb::Event event) {
    done += event.kv().key().size() + event.kv().value().size();
    world.ShowProgress(done, 0);
    return replay.Add(std::move(event));
  }));
  KEELSON_TRY(replay.Finish());
  if (target.revision() < start.revision())
    return source.Blame(absl::UnavailableError("the snapshot is outdated"));
  return changes;
}

}  // namespace keelson::kvctl::follow
