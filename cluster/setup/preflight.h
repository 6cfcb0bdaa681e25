// Measures and checks all machines before any is changed.
#pragma once

#include "cluster/setup/checks.h"
#include "cluster/setup/packages.h"

namespace keelson::setup {

// Gives the named machines their places, and reports warnings. An error lists every problem.
// With `open_firewall`, no rule is added before the caller's `last_check`, and the rules for new
// machines last only while the ports are probed.
// REQUIRES: Connect has run.
absl::Status Preflight(Fleet& fleet, const JoinSettings& settings, const Packages& packages,
                       const Progress& progress, const std::function<absl::Status()>& last_check);

}  // namespace keelson::setup
