// The keys outside its own prefix that concern one application.
#pragma once

#include <string>
#include <vector>

#include "client/keelson/key_range.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

// The keys PREFIX/HOST/ID of the tasks of `app`. For "shop", it also matches those of "shop-2".
client::KeyRange TaskRange(const std::string& prefix, const model::AppId& app);

// The records of the ports, routes and certificates that `applications` name.
std::vector<client::KeyRange> RangesNamedBy(
    const std::vector<const model::ApplicationSpec*>& applications);

// The rest of ReadAppView, for a view that has the releases and allocations of `app`.
std::vector<client::KeyRange> RangesAround(const model::ClusterView& view, const model::AppId& app);

}  // namespace keelson::control
