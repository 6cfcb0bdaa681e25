// Works out what has to move together with a volume, and whether it can run on the target.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/model/move.h"
#include "cluster/schedule/service.h"

namespace keelson::schedule {

// Sorts in the order of the requests.
std::string NewMoveId(const model::Move& move);

// The record that `name` gets on `to`.
model::MovedVolume MovedTo(const model::Volume& record, const std::string& to, model::Millis now);

// Adds the slots that use the volumes of `move`, those that must run beside them, and their images.
// Returns the other volumes that those slots have on the source.
std::set<std::string> AddUsers(const model::ClusterView& view, model::Move* move);

// A copy of `names` and of all volumes that are used together with them. It has no target yet.
// A host path moves only if the user has named it.
enum class Named { kNo, kByUser };
absl::StatusOr<model::Move> GatherMove(const model::ClusterView& view,
                                       const std::set<std::string>& names, Named named,
                                       model::Millis now);

// Sets the target of such a copy, or says why that host cannot take it.
absl::StatusOr<model::Move> AimMove(const model::ClusterView& view, model::Move move,
                                    const std::string& to);

// The state that the cluster reaches after `move` and the moves that have stopped their services.
// Fails if a container that runs now would find no host.
absl::StatusOr<model::ClusterView> ForecastMove(model::ClusterView view, const model::Move& move,
                                                model::Millis now);

// The services that mount a volume of `move` once they get a replica. They have none now.
std::vector<Service> IdleUsersOf(const model::ClusterView& view, const model::Move& move);

// The service of a slot that the active release and the desired state ask for, or null.
const model::ServiceSpec* DesiredSpecOf(const model::ClusterView& view, const model::SlotId& slot);

}  // namespace keelson::schedule
