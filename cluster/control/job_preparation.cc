#include "cluster/control/job_preparation.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/data_checks.h"
#include "cluster/control/data_delivery.h"
#include "cluster/control/service_changes.h"
#include "cluster/control/shipped_files.h"

namespace keelson::control {
namespace {

// Jobs are often started side by side, and each of their deployments can abort another one.
Future<Rollout> DeployDependencies(const Context& context, const JobPreparation& preparation) {
  constexpr int kMaxAttempts = 5;
  DeployRequest request{
      .package = preparation.package,
      .services = {preparation.service},
      .images = preparation.images,
      .scope = {.reach = DeployScope::Reach::kOnlyDependencies, .removed = preparation.removed},
      .roll_back = false};
  for (const std::string& name : preparation.borrowed_volumes) {
    request.package.application.volumes.erase(name);
  }
  KEELSON_AWAIT_OK(PrepareRerun(context, request.package.application.name));
  for (int attempt = 1;; ++attempt) {
    KEELSON_AWAIT_RESULT(rollout, Deploy(context, request));
    if (!absl::IsAborted(rollout.status()) || attempt == kMaxAttempts) co_return rollout;
  }
}

// `down --volumes` finds named volumes in the release, so that must list those of the job.
bool NeedsDeployment(const StoredApplication& stored, const JobPreparation& preparation) {
  const model::Release* const release = stored.DesiredRelease();
  const model::ApplicationSpec& application = preparation.package.application;
  const model::ServiceSpec& spec = *application.services.at(preparation.service);
  return release == nullptr || !spec.depends_on.empty() || !preparation.removed.empty() ||
         absl::c_any_of(model::VolumesOf(spec, application), [&](const auto& volume) {
           return !release->application.volumes.contains(volume.first) &&
                  !preparation.borrowed_volumes.contains(volume.first);
         });
}

void DropDependencies(const std::string& service, model::ApplicationSpec* application) {
  model::ServiceSpec spec = *application->services.at(service);
  spec.depends_on.clear();
  application->services[service] = std::move(spec);
}

}  // namespace

Future<model::ApplicationSpec> PrepareJob(const Context& context, JobPreparation preparation) {
  compose::Package& package = preparation.package;
  model::ApplicationSpec& application = package.application;
  const std::string& service = preparation.service;
  if (!application.services.contains(service)) {
    co_return Refused(absl::NotFoundError(absl::StrCat(service, " is not run in a container")));
  }
  // A job must not upgrade the services that it needs, nor use their data with another version.
  preparation.images.default_policy = {PullPolicy::Kind::kMissing};
  if (!preparation.start_dependencies) DropDependencies(service, &application);
  KEELSON_AWAIT_VALUE(stored, ReadApplication(context, application.name));
  if (NeedsDeployment(stored, preparation)) {
    KEELSON_AWAIT_VALUE(rollout, DeployDependencies(context, preparation));
    for (const auto& entry : application.services.at(service)->depends_on) {
      const ServiceGoals goal = {{entry.first, entry.second.condition}};
      KEELSON_AWAIT_RESULT(reached, WaitForServices(context, rollout, goal));
      const bool is_excused =
          !entry.second.required && absl::IsFailedPrecondition(reached.status());
      if (!reached.ok() && !is_excused) co_return reached.status();
    }
  }
  KEELSON_AWAIT_OK(SealSecrets(context, &package));
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, application.name));
  const PinRequest pin{.options = preparation.images, .services = {service}};
  KEELSON_AWAIT_OK(PinImages(context, view, pin, &package));
  const DataOptions options{.keeps_other_services = true, .only_services = {service}};
  KEELSON_AWAIT_VALUE(data, ResolveProjectData(context, view, options, &package));
  ReportOutputOfJob(context, view, application, data);
  const std::vector<std::string> no_new_volumes;
  KEELSON_AWAIT_OK(SendProjectData(context, view, std::move(data), no_new_volumes, &package));
  KEELSON_AWAIT_OK(UploadFiles(context, std::move(package.files)));
  co_return std::move(application);
}

}  // namespace keelson::control
