// Names the exact image of each service, and has it where it will run.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cluster/compose/pack.h"
#include "cluster/model/cluster_view.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

enum class Preparation {
  kLook,          // for `plan`: changes nothing
  kBuildAndPull,  // for `up`
};

// --build, --no-build and --pull: a command that prepares images by kBuildAndPull has them.
std::vector<FlagSpec> ImageFlags();

// What those flags say.
struct ImageOrders {
  std::string policy = {};  // in place of each service's pull_policy; "": as the file says
  bool build = false;       // anew, where the file says how
  bool no_build = false;
  std::vector<std::string> services = {};  // these alone; empty: all
};

// Gives each service of `package->application` a member `pinned` beside `image`, by which every
// host means the same image: "nginx@sha256:...", or "sha256:..." for one that no registry has.
// Tells on stderr what changes. A service whose image can't be asked for (no host is there, or its
// user has not logged in) is left without `pinned`: hosts then go by its `image`.
//
// A service that has `pinned` already keeps it. kBuildAndPull also builds images, and brings each
// to the hosts where the plan puts its service.
//
// The error has a line for each service whose image can't be had; the others have theirs. After an
// error of kBuildAndPull nothing may be stored.
absl::Status PrepareImages(Invocation& invocation, const model::ClusterView& now, Preparation how,
                           compose::Package* package);

// The same by orders that don't come from ImageFlags().
absl::Status PrepareImages(const Invocation& invocation, const model::ClusterView& now,
                           Preparation how, const ImageOrders& orders, compose::Package* package);

}  // namespace keelson::kvctl
