// The rules that a machine with ufw or firewalld needs. Only named machines are concerned.
#pragma once

#include "cluster/setup/fleet.h"

namespace keelson::setup {

// Prints the missing rules. They are no error, because the user may have narrower ones.
// REQUIRES, also for the next function: the machine has its place.
absl::Status WarnOfFirewall(const Machine& machine, const Progress& progress);

// Adds the missing rules, and prints them.
absl::Status OpenFirewall(const Machine& machine, const Progress& progress);

}  // namespace keelson::setup
