// What the table of keys asks about single values.
#pragma once

#include "cluster/compose/keys.h"

namespace keelson::compose {

inline constexpr char kOwnNetwork[] = "all containers are in the cluster's own network";

Verdict JudgeRestart(const Node& policy);
Verdict JudgePullPolicy(const Node& policy);
Verdict JudgeNetworkDriver(const Node& driver);
Verdict JudgeVolumeDriver(const Node& driver);
Verdict JudgeMisplacedCopies(const Node& value);
Verdict JudgeAddressDriver(const Node& driver);
// `external` of configs and secrets.
Verdict JudgeForeignFile(const Node& external);
// A switch that may only be off.
Verdict JudgeIpv6(const Node& enabled);

// Options are for one driver only.
bool HasAnotherDriver(const Node& later, const Node& earlier);

// Of a mount in its long form: the paths.
void ArrangeMount(const Paths& paths, Node* mount);
// `external: {name: other}` of old files becomes what is written today.
void ArrangeResource(const Paths& paths, Node* resource);
// The same, and the path of a volume that is a directory of the host.
void ArrangeVolume(const Paths& paths, Node* volume);
// Resolves the paths of `additional_contexts` and `ssh`. Accepts true and false for `provenance`
// and `sbom`, which are otherwise texts.
void ArrangeBuild(const Paths& paths, Node* build);

}  // namespace keelson::compose
