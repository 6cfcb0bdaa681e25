// Finds the revision that was current at a given time.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "storage/mvcc/read_view.h"

namespace keelson::storage {

struct RevisionAtTime {
  enum class Outcome {
    kFound,
    kNotRecorded,  // The store recorded no times then.
    kCompacted,
  };
  Outcome outcome = Outcome::kFound;
  int64_t revision = 0;  // kFound: the newest revision that is not later than the time.
  // kFound: the time of the next revision. Otherwise the earliest time that can be found. 0 if
  // there is none.
  int64_t next_ms = 0;
};

// Reads O(log revisions) records. Any thread. The only error is DataLoss.
absl::StatusOr<RevisionAtTime> FindRevisionAt(const ReadView& view, int64_t time_ms);

}  // namespace keelson::storage
