// The keys that `kvctl cluster restore-quorum` leaves in the store. They have no value.
#pragma once

#include <string>

#include "cluster/model/cluster_view.h"

namespace keelson::model {

// Exists from the start of `host` as the only member until the command has finished. The machine
// itself writes it (setup/machine/quorum.sh), because kvctl may be interrupted just then.
inline std::string RestoringKey(const std::string& host) { return HostPrefix(host) + "restoring"; }

// Followed by the name of a machine that must stay off, because it has a member of the former
// store. That still holds after `node rm`, so only `node add` deletes the key.
inline constexpr char kFencedKeys[] = "/keelson/settings/_/fenced/";

inline bool IsFenced(const ClusterView& view, const std::string& host) {
  return view.RevisionOf(kFencedKeys + host) != 0;
}

}  // namespace keelson::model
