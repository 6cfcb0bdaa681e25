// The rules that a machine with ufw or firewalld needs. The cluster's ports admit only its
// machines.
#pragma once

#include "cluster/setup/fleet.h"

namespace keelson::setup {

// Prints the missing rules for the traffic from and to the named machines. A missing rule is not
// an error, because the user may have other rules.
// REQUIRES, also for the next functions: each machine has its place.
void WarnOfFirewalls(const Fleet& fleet, const Progress& progress);

// Adds those rules for the probes. Each machine deletes them at the step `stop_listening`, or by
// itself after five minutes, so a command that fails or is killed leaves none behind.
absl::Status OpenFirewallsForProbes(Fleet& fleet);

// Adds those rules for good, and prints them, but only between machines that are enrolled.
absl::Status OpenFirewalls(Fleet& fleet, const Progress& progress);

// Deletes our rules between `removed` and the other machines. A failure is only a warning.
void CloseFirewalls(const Fleet& fleet, const Machine& removed, const Progress& progress);

}  // namespace keelson::setup
