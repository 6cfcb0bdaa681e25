// What an automatic rollback restores. Unless a service says `failure_action: rollback`:
//
//   the service                      its new container is     the rollback
//   has data and another image       ready, or has been       keeps it: the data may be converted
//                                    still starting           keeps it until it fails
//   is a one-off that had completed  complete                 keeps it
//                                    still running            keeps it until it fails
//                                    failed or absent         does not run the old one again
//
// A mixture of two releases is stored as a release of its own and becomes RolloutStatus::good, so
// that every reader, also one of an earlier version, finds what runs in one record.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/schedule/slots.h"

namespace keelson::schedule {

inline constexpr char kAuthorOfMixtures[] = "(rollback)";  // In Release::by.

// Updates `fallback` and `one_offs`, since the containers that show them may be gone at a failure.
// REQUIRES: `view` has the release `status->good`.
void NoteFallbacks(const model::AppView& view, const model::Release& active, const SlotTable& table,
                   model::RolloutStatus* status);

struct RollbackPlan {
  std::optional<model::ApplicationSpec> mixture = {};  // Absent if all of `good` returns.
  std::map<std::string, int64_t> kept = {};            // The next values of RolloutStatus.
  std::map<std::string, int64_t> fallback = {};
  std::vector<std::string> notes = {};  // For the user: each difference from `good`.
  bool possible = true;                 // If not, the last note has the reason.
};

// REQUIRES: `view` has the release `status.good`, and `table` belongs to `active`.
RollbackPlan PlanRollback(const model::AppView& view, const model::Release& active,
                          const SlotTable& table, const model::RolloutStatus& status,
                          const std::map<std::string, std::string>& failures);

}  // namespace keelson::schedule
