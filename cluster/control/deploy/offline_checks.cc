#include "cluster/control/deploy/offline_checks.h"

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/control/deploy/compose_rules.h"
#include "cluster/control/deploy/service_selection.h"
#include "cluster/control/images/image_choice.h"
#include "cluster/control/routes/registry.h"
#include "cluster/control/routes/routes.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

absl::Status CheckWithoutCluster(model::ApplicationSpec application) {
  const model::ClusterView empty;
  KEELSON_TRY(ResolveRoutes(empty, &application));
  KEELSON_TRY(CheckDiscoveryKeys(empty, application));
  // The rule for health checks depends on what is deployed, so this release stands in for that.
  const model::Release same{.application = application};
  KEELSON_TRY(CheckComposeRules(application, NamedOrAll(application, {}), &same));
  for (const auto& [name, spec] : application.services) {
    const auto policy = ParsePullPolicy(spec->pull_policy);
    if (policy.ok()) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("services.", name, ".pull_policy: ", policy.status().message()));
  }
  return absl::OkStatus();
}

}  // namespace keelson::control
