// The rules of `x-placement`: a service runs with, or apart from, services of any application.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/schedule/usage_index.h"

namespace keelson::schedule {

// Returns the hosts, by number, on which a container of `service` would break its own rule or that
// of a container there. Each objection is a sentence without its subject. A container may overlap
// with those of `replaced`, which are of the same service.
std::map<size_t, std::string> NeighbourObjections(const UsageIndex& usage, const model::AppId& app,
                                                  const Service& service,
                                                  const std::vector<model::TaskId>& replaced);

// Whether a service of `with` has containers, but none on `host`.
bool HasLostNeighbour(const UsageIndex& usage, const model::AppId& app, const Service& service,
                      const std::string& host);

}  // namespace keelson::schedule
