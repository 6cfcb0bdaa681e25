// Shares between applications, and the early checks of what the scheduler would refuse
// (cluster/schedule/admission.h).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/cluster_view.h"
#include "cluster/model/ownership.h"

namespace keelson::control {

// Checks the limits and the confinement.
absl::Status CheckAdmissible(const model::ClusterView& view,
                             const model::ApplicationSpec& application,
                             const std::map<std::string, int64_t>& scale);

// A service that would begin to write to a volume that another application writes to.
struct SecondWriter {
  std::string service = {};
  std::string volume = {};
  std::string first = {};  // "shop/db", or "shop" if the user may not view that application.
  // Both have the same image, and neither calls the volume `external` or used it before an upgrade.
  bool is_copy = false;
};
std::vector<SecondWriter> SecondWritersOf(const model::ClusterView& view,
                                          const model::ApplicationSpec& application);
// Refuses a second writer that comes from a copy of the owner's compose file.
absl::Status CheckSecondWriters(const model::ClusterView& view,
                                const model::ApplicationSpec& application);

enum class ShareMode { kStore, kOnlyInView };

// Lets `app` use those resources that belong to other applications, if the user may deploy their
// owners too. Adds the shares to `view`, and reports each as a DataNotice.
Future<Done> ObtainShares(const Context& context, model::ClusterView* view, AppId app,
                          model::ResourceIds resources, ShareMode mode);

struct SharedResource {
  model::Share share = {};
  bool is_shared = false;  // Otherwise the share was removed while `share.app` used the resource.
  bool is_used = false;
};
std::vector<SharedResource> SharedResourcesIn(const model::ClusterView& view);

// `app` may be Share::kAllApps.
Future<Done> AddShare(const Context& context, model::ResourceId resource, AppId app);
// Yields the applications that continue their use without a share.
Future<std::vector<std::string>> RemoveShare(const Context& context, model::ResourceId resource,
                                             AppId app);

}  // namespace keelson::control
