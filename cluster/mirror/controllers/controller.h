// The scheduler leader's decisions about mirrors. They are pure functions of the view.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "cluster/model/mirror.h"

namespace keelson::mirror {

// A lost copy is replaced after this time. So is a lost primary that its copy still reaches.
inline constexpr model::Millis kLossGrace = 60'000;
inline constexpr model::Millis kHandOverTimeout = 300'000;

struct Situation {
  const model::ClusterView& view;
  std::string store = {};  // The cluster id.
  model::Millis now = 0;
  std::set<std::string> long_lost = {};  // The hosts that have been lost for kLossGrace.
  bool awaits_hosts = false;             // Some host has not reported since a restore.
  // The mirrors whose live copy has not reached the primary for kLossGrace.
  std::set<std::string> long_apart = {};
};

// It must be written only if the record and the primary's CopyState are still those of the view.
// A new epoch needs a new secret in the same transaction.
struct MirrorChange {
  std::optional<model::Mirror> next = {};  // Absent to delete the record.
  std::string cause = {};
};

// By the name of the mirror.
std::map<std::string, MirrorChange> DecideMirrors(const Situation& situation);

// The records of mirrored volumes that have to follow their mirror to another host, by name.
std::map<std::string, model::Volume> DecideVolumes(const Situation& situation);

// Whether the host has found the mirror empty, and has closed it. After an interrupted removal, the
// record of a volume still names such a mirror.
bool HasRetiredMirror(const model::ClusterView& view, const std::string& name,
                      const std::string& host);

// The mirror that takes the new volumes of `app` on `host`. It may not be mounted yet.
std::optional<std::string> OpenMirrorOf(const model::ClusterView& view, const model::AppId& app,
                                        const std::string& host);

// Begins a term in which `host` is the primary, whatever it lacks. All other images are kept.
model::Mirror ForcePrimary(const model::Mirror& mirror, const std::string& host, model::Millis now);

}  // namespace keelson::mirror
