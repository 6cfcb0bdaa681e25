// The next record of one mirror. README.md has the table of transitions.
#pragma once

#include "cluster/mirror/controllers/controller.h"

namespace keelson::mirror {

// REQUIRES: `mirror` is valid in the situation's store.
std::optional<MirrorChange> Advance(const Situation& situation, const std::string& name,
                                    const model::Mirror& mirror);

// Whether the host knows that it cannot be the primary with its image.
bool IsUnfit(const model::MirrorReport* report, const model::Mirror& mirror);

}  // namespace keelson::mirror
