// Compares the keys of the two sides: values, revisions, versions and leases.
#pragma once

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "kvctl/follow/side.h"

namespace keelson::kvctl::follow {

struct Comparison {
  int64_t keys = 0;
  int64_t revision = 0;
  // Differs from `revision` if a compaction has overtaken the comparison. The remaining keys were
  // then compared at later revisions.
  int64_t last_revision = 0;
};

// Compares all keys at the target's current revision. DataLoss names the first difference.
// REQUIRES: both sides are identified, and one is Keelson.
absl::StatusOr<Comparison> CompareAll(Side& source, Side& target, const Meanwhile& meanwhile);

// Compares the number of keys and the first keys. OutOfRange: `revision` has been compacted.
absl::Status CompareBriefly(Side& source, Side& target, int64_t revision);

// Shows all keys of a Keelson cluster in pages, from `request.key()` on.
using Pairs = google::protobuf::RepeatedPtrField<mvccpb::KeyValue>;
absl::Status ForEachPage(Side& keelson, const etcdserverpb::RangeRequest& request,
                         const Meanwhile& meanwhile,
                         absl::FunctionRef<absl::Status(const Pairs& page, bool is_last)> visit);

}  // namespace keelson::kvctl::follow
