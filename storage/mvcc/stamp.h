// The time and the author of revisions. The first undo record of a revision holds them, so they
// need no write of their own, and a compaction drops them with the history.
#pragma once

#include <cstdint>
#include <string>

namespace keelson::storage {

struct Stamp {
  int64_t time_ms = 0;      // Milliseconds since 1970. 0: the revision has no stamp.
  std::string author = {};  // Opaque to the store.
  bool operator==(const Stamp&) const = default;
};

// The time of the store: the latest time that any request has carried.
//
// Invariant: the revisions from `first_revision` on have stamps, and their times never fall.
struct Timeline {
  int64_t time_ms = 0;         // 0: no request has carried a time.
  int64_t held_from = 0;       // The revisions from this one on have `time_ms`.
  int64_t first_revision = 0;  // 0: no revision has a valid time.
  int64_t first_ms = 0;        // At this time the store was at `first_revision` - 1.

  // Notes a finished request. `next` is the revision that it has made if it `changed` a key.
  void Advance(int64_t request_ms, int64_t next, bool changed) {
    if (request_ms == 0) {
      if (changed) first_revision = 0;
      return;
    }
    if (request_ms > time_ms) {
      time_ms = request_ms;
      held_from = next;
    }
    if (first_revision != 0) return;
    first_revision = next;
    first_ms = time_ms;
  }

  // Notes a compaction at `revision`. A clock that was far ahead would hold the time still for
  // years. The timeline starts again if only revisions with that held time are left, because their
  // stamps do not say when they were made.
  void Compact(int64_t request_ms, int64_t revision) {
    constexpr int64_t kDayMs = int64_t{24} * 60 * 60 * 1000;
    if (request_ms != 0 && time_ms - request_ms > kDayMs && revision + 1 >= held_from) *this = {};
  }

  bool operator==(const Timeline&) const = default;
};

}  // namespace keelson::storage
