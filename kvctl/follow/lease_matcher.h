// Gives the target the leases of the source. Grants and revocations make no event, so both sides
// are listed.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "kvctl/follow/target.h"

namespace keelson::kvctl::follow {

// Returns the ids of the leases that exist now, or have existed during the call.
absl::StatusOr<std::vector<int64_t>> ListLeases(Side& side);

// Returns the leases with their granted TTL, which is 0 if a lease has ended.
absl::StatusOr<v1::FollowLeases> ReadLeases(Side& side, const std::vector<int64_t>& ids);

// The most leases that one entry may name.
inline constexpr size_t kLeasesPerEntry = 500;

class LeaseMatcher {
 public:
  LeaseMatcher(Side& source, Target& target) : source_(source), target_(target) {}

  absl::Status Match(const Meanwhile& meanwhile);

 private:
  Side& source_;
  Target& target_;
  // The target may have granted any other lease provisionally, for a put that came first.
  absl::flat_hash_set<int64_t> with_true_ttl_;
};

}  // namespace keelson::kvctl::follow
