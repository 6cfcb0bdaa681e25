#include "storage/mvcc/revision_at.h"

#include <algorithm>

namespace keelson::storage {

absl::StatusOr<RevisionAtTime> FindRevisionAt(const ReadView& view, int64_t time_ms) {
  using Outcome = RevisionAtTime::Outcome;
  const Timeline timeline = view.timeline();
  if (timeline.first_revision == 0) return RevisionAtTime{.outcome = Outcome::kNotRecorded};
  RevisionAtTime found{.revision = std::max(timeline.first_revision - 1, view.compact_revision())};
  if (found.revision >= timeline.first_revision) {
    const absl::StatusOr<Stamp> oldest = view.StampOf(found.revision);
    if (!oldest.ok()) return oldest.status();
    if (time_ms < oldest->time_ms) {
      return RevisionAtTime{.outcome = Outcome::kCompacted, .next_ms = oldest->time_ms};
    }
  } else if (time_ms < timeline.first_ms) {
    return RevisionAtTime{.outcome = Outcome::kNotRecorded, .next_ms = timeline.first_ms};
  }
  // Invariant: `found.revision` is not later than the time, and `later` is later.
  for (int64_t later = view.revision() + 1; later - found.revision > 1;) {
    const int64_t middle = found.revision + (later - found.revision) / 2;
    const absl::StatusOr<Stamp> stamp = view.StampOf(middle);
    if (!stamp.ok()) return stamp.status();
    if (stamp->time_ms <= time_ms) {
      found.revision = middle;
    } else {
      later = middle;
      found.next_ms = stamp->time_ms;
    }
  }
  return found;
}

}  // namespace keelson::storage
