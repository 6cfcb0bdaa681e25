// Decides how a named volume with a `driver` or `driver_opts` is restored. It has no effects.
#pragma once

#include <optional>
#include <string>

#include "cluster/model/application.h"
#include "cluster/model/move.h"

namespace keelson::backup {

// An agent without this feature would restore a volume that binds a directory as a plain one.
inline constexpr char kBoundRestoreFeature[] = "bound-restore";

// Whether the volume is a tmpfs, whose files end with its containers.
bool IsInMemory(const model::ApplicationSpec& application, const std::string& volume);

// Returns why the driver of the volume prevents a restore.
std::optional<std::string> DriverObstacleOf(const model::ApplicationSpec& application,
                                            const std::string& volume);

// Returns the data of the application that the restore of `directory` would change too, without
// stopping its services. `volume` is the one that is restored.
std::optional<std::string> OtherDataIn(const model::ApplicationSpec& application,
                                       const std::string& volume, const std::string& directory);

// The parameters of a restore carry the `driver_opts` of its volumes to the host.
void AddDriverOptions(const model::ApplicationSpec& application, model::Move* move);
model::StringMap DriverOptionsIn(const model::Move& move, const std::string& volume);
// Returns the directory of the host that these options bind.
std::optional<std::string> BoundDirectoryIn(const model::Move& move, const std::string& volume);

}  // namespace keelson::backup
