// The placeholders of Swarm, such as {{.Task.Slot}}, in `hostname` and `environment`. Swarm runs
// them as Go templates; Keelson knows its fields and quoted text, and no other action.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "cluster/model/cluster_view.h"

namespace keelson::schedule {

// Whether the text refers to a task, service or node. Other braces may be meant for its program.
bool HasSwarmPlaceholder(std::string_view text);

// Returns the first action, with its braces, that cannot be expanded.
std::optional<std::string> UnknownTemplateIn(std::string_view text);

// Fills in the placeholders if the allocation's service follows Swarm. Unknown actions stay.
void ExpandTemplates(const model::ClusterView& cluster, model::Allocation* allocation);

}  // namespace keelson::schedule
