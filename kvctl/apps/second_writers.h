// Warns before a service or a job writes to a volume beside another application.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster/compose/pack.h"
#include "cluster/control/access/sharing.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {

// Returns none if the cluster cannot be read, which the change itself is going to report. Sets
// `reusable` to the view if it has nothing to warn of.
std::vector<control::SecondWriter> FindSecondWriters(
    const Session& session, const compose::Package& package, const std::set<std::string>& services,
    std::shared_ptr<const model::ClusterView>* reusable = nullptr);

void WarnOfSecondWriters(const Invocation& invocation,
                         const std::vector<control::SecondWriter>& writers);

}  // namespace keelson::kvctl
