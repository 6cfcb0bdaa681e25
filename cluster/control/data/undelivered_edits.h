// Finds the edits of mounted files that the deployed release does not have.
#pragma once

#include <set>
#include <string>

#include "cluster/compose/pack.h"
#include "cluster/control/context.h"

namespace keelson::control {

// Reports a DataNotice for each file, directory, config and secret of `services` whose content
// differs from the deployed one. Changes nothing.
Future<Done> ReportUndeliveredEdits(const Context& context, compose::Package package,
                                    std::set<std::string> services);

}  // namespace keelson::control
