// Measures and checks all machines before any is changed.
#pragma once

#include "cluster/setup/checks.h"
#include "cluster/setup/packages.h"

namespace keelson::setup {

// Gives the named machines their places, and reports warnings. An error lists every problem.
// With `open_firewall`, it adds the rules after the caller's `last_check`, and then probes the
// ports.
// REQUIRES: Connect has run.
absl::Status Preflight(Fleet& fleet, const JoinSettings& settings, const Packages& packages,
                       const Progress& progress, const std::function<absl::Status()>& last_check);

}  // namespace keelson::setup
