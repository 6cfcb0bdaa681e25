// Decides where entry addresses lead. These functions have no effect.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/model/entry_health.h"

namespace keelson::ingress {

// The assignments that must change, by name. An absent one is to be deleted.
std::map<std::string, std::optional<model::EntryAssignment>> DecideEntries(
    const model::ClusterView& view, model::Millis now);

// What one host knows about an address that moves.
struct Tenure {
  bool holds = false;
  // Whether the address is assigned to this host. Absent if the host cannot tell.
  std::optional<bool> assigned = {};
  bool has_lease = false;    // It was renewed so recently that no successor can have been named.
  bool hears_rival = false;  // Another machine announces the address.
  bool has_yielded = false;  // To a rival, although the address seems to be assigned to this host.
};
bool ShouldHold(const Tenure& tenure);

}  // namespace keelson::ingress
