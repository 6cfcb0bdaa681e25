// Keeps a target equal to its source: revisions as they come, and leases, users and compactions
// about once a second.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "kvctl/follow/changes.h"
#include "kvctl/follow/lease_matcher.h"
#include "kvctl/follow/target.h"
#include "kvctl/follow/users.h"

namespace keelson::kvctl::follow {

// Refuses a source that does not decide the history. One that is fenced for `target` still does.
absl::Status CheckSourceIsPrimary(const Side& source, const v1::FollowStatus& status,
                                  const Side& target);

// A call may be repeated after a transient error. OutOfRange: the source has compacted the next
// revision.
class Feeder {
 public:
  // `changes` may be null.
  Feeder(Side& source, UserReader& users, Target& target, std::unique_ptr<Changes> changes)
      : world_(source.world()),
        source_(source),
        users_(users),
        target_(target),
        changes_(std::move(changes)),
        leases_(source, target) {}

  // Does what is due, and waits briefly for revisions.
  absl::Status Step();
  // Copies revisions until the target has all that the source has acknowledged before the call.
  absl::Status CatchUp(absl::Duration deadline);
  absl::Status MatchLeasesAndUsers(UserReader::Doubt doubt);
  // Compares all keys of the two sides. DataLoss names the first difference.
  absl::Status CompareWhileFeeding();

  // Whether the target has once had all that the source had, since the start or ForgetCatchingUp.
  bool has_caught_up() const { return beat_.reached() > forgotten_beat_; }
  void ForgetCatchingUp() {
    forgotten_beat_ = marks_.empty() ? beat_.reached() : marks_.back().beat;
  }

 private:
  // The source's revision, as read after the response to a beat.
  struct Mark {
    uint64_t beat = 0;
    int64_t time_ms = 0;
    int64_t revision = 0;
  };

  // Keeps revisions flowing during long work.
  Meanwhile meanwhile();
  absl::Status Feed(absl::Duration timeout);
  absl::Status CopyRevisions(absl::Duration timeout);
  absl::Status Beat();
  absl::Status MatchCompaction();

  World& world_;
  Side& source_;
  UserReader& users_;
  Target& target_;
  std::unique_ptr<Changes> changes_;  // null after an error
  LeaseMatcher leases_;
  std::optional<v1::FollowUsers> sent_users_;
  std::deque<Mark> marks_;  // not reached yet
  v1::FollowBeat beat_;     // what the next beat reports
  uint64_t forgotten_beat_ = 0;
  int64_t source_compact_revision_ = 0;
  absl::Duration next_beat_;
  absl::Duration next_match_;
  absl::Duration next_feed_;
  absl::Duration last_progress_;
  int silences_ = 0;  // since the target last had all revisions
};

}  // namespace keelson::kvctl::follow
