// The steps that bring one application back. Each blocks, and is safe to repeat.
#pragma once

#include "cluster/recovery/app_plan.h"
#include "cluster/recovery/recover.h"

namespace keelson::recovery {

struct AppPlan {
  Source source = {};
  model::Release release = {};
  model::DesiredState desired = {};  // As it is to be in the end.
  VolumePlan volumes = {};

  const model::AppId& app() const { return release.application.name; }
};

// Reads the targets, and reports what it has chosen.
absl::StatusOr<AppPlan> PlanApplication(const RecoveryRequest& request,
                                        const model::ClusterView& saved,
                                        const std::vector<Source>& sources,
                                        const model::AppId& app);

// FailedPrecondition unless `lacking` is empty.
absl::Status CheckNoneLacks(const std::set<std::string>& lacking);

// Stores the record unless the cluster has one for that volume.
absl::Status MarkLost(const client::Kv& kv, const std::string& name, const model::Volume& saved);

// Stores the release as stopped, restores its volumes, and then starts it. Leaves an application
// alone that a user has deployed meanwhile.
absl::Status RecoverApplication(const control::Context& context, api::HostClient& agents,
                                const RecoveryRequest& request, const AppPlan& plan);

// Waits until the application is ready. If its rollout has failed before, tries that again.
absl::Status AwaitApplication(const control::Context& context, const model::AppId& app);

}  // namespace keelson::recovery
