#include "cluster/control/image_pinning.h"

#include <map>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/image_delivery.h"
#include "cluster/control/image_survey.h"
#include "cluster/control/tasks.h"
#include "cluster/engine/image_name.h"

namespace keelson::control {
namespace {

// The state of one service on its way to a pinned image.
struct ServiceImage {
  std::string service = {};
  ImageRequest request = {};
  const compose::Build* build = nullptr;
  std::string platform = {};  // as the compose file requests it
  ImageFacts facts = {};
  ImageChoice choice = {};
};

absl::StatusOr<PullPolicy> EffectivePolicy(const ImageOptions& options, const std::string& in_file,
                                           bool has_build) {
  using Kind = PullPolicy::Kind;
  auto policy = options.pull_policy ? *options.pull_policy : ParsePullPolicy(in_file);
  if (options.rebuild && has_build) policy = PullPolicy{Kind::kBuild};
  if (policy.ok() && policy->kind == Kind::kBuild && !options.may_build) {
    return PullPolicy{Kind::kMissing};
  }
  return policy;
}

absl::StatusOr<std::vector<ServiceImage>> UnpinnedServices(const PinRequest& request,
                                                           const compose::Package& package) {
  std::vector<ServiceImage> services;
  for (const auto& [name, spec] : package.application.services) {
    if (spec->pinned) continue;
    if (!request.services.empty() && !absl::c_linear_search(request.services, name)) continue;
    ServiceImage one{.service = name, .platform = spec->platform};
    for (const compose::Build& build : package.builds) {
      if (build.service == name) one.build = &build;
    }
    const bool has_build = one.build != nullptr;
    const auto policy = EffectivePolicy(request.options, spec->pull_policy, has_build);
    if (!policy.ok()) return policy.status();
    const std::string& image = spec->image;
    one.request = {.image = image,
                   .policy = *policy,
                   .can_be_built = has_build && request.options.may_build,
                   .may_be_in_registry =
                       !has_build || image != DefaultImageName(package.application.name, name)};
    services.push_back(std::move(one));
  }
  return services;
}

// Returns the empty text if the workstation's engine builds for the right platform by default.
std::string BuildPlatform(const ServiceImage& one, const std::optional<std::string>& of_hosts,
                          const std::string& of_workstation) {
  if (!one.platform.empty()) return one.platform;
  const std::vector<std::string>& listed = one.build->spec.platforms;
  if (!listed.empty()) {
    return of_hosts && absl::c_linear_search(listed, *of_hosts) ? *of_hosts : listed.front();
  }
  return of_hosts && *of_hosts != of_workstation ? *of_hosts : "";
}

// One run of PinImages.
class ImagePinner {
 public:
  ImagePinner(const Context& context, const model::ClusterView& view, AppId app, bool dry_run,
              std::vector<ServiceImage> services)
      : context_(context),
        view_(view),
        app_(std::move(app)),
        dry_run_(dry_run),
        services_(std::move(services)) {}

  // Makes a choice for each service. Fails if no agent can be asked.
  Future<Done> Choose() {
    if (!context_.agents.ok()) co_return context_.agents.status();
    Agents& agents = **context_.agents;
    KEELSON_AWAIT_VALUE(hosts, SurveyHosts(agents, LiveAgents(view_), NamesToSurvey()));
    std::set<std::string> unresolved;
    for (ServiceImage& one : services_) {
      one.facts = FactsInCluster(one.request.image, hosts);
      if (one.request.can_be_built) {
        KEELSON_AWAIT_RESULT(local, workstation().InspectImage(one.request.image));
        if (local.ok()) one.facts.on_workstation = *local;
      }
      one.choice = ChooseImage(one.request, one.facts, context_.now());
      if (one.choice.action == Action::kAskRegistry) unresolved.insert(one.request.image);
    }
    KEELSON_AWAIT_VALUE(resolved, SurveyRegistries(agents, hosts.responding.front(), unresolved));
    for (ServiceImage& one : services_) {
      if (one.choice.action != Action::kAskRegistry) continue;
      one.facts.registry = resolved.at(one.request.image);
      one.choice = ChooseImage(one.request, one.facts, context_.now());
    }
    co_return Done();
  }

  // Carries out the choices, and writes the references into `spec`.
  Future<Done> Apply(model::ApplicationSpec* spec) {
    std::vector<std::string> failures;
    for (const ServiceImage& one : services_) {
      KEELSON_AWAIT_RESULT(reference, Obtain(one));
      if (!reference.ok()) {
        failures.push_back(
            absl::StrCat(one.service, ": ", one.request.image, ": ", reference.status().message()));
      } else if (reference->has_value()) {
        Pin(one, **reference, spec);
      }
    }
    if (failures.empty()) co_return Done();
    co_return absl::FailedPreconditionError(absl::StrJoin(failures, "\n"));
  }

 private:
  using Action = ImageChoice::Action;

  Workstation& workstation() const {
    KEELSON_CHECK(context_.workstation != nullptr, "images are built on a workstation");
    return *context_.workstation;
  }

  std::set<std::string> NamesToSurvey() const {
    std::set<std::string> names;
    for (const ServiceImage& one : services_) {
      names.insert(one.request.image);
      const auto released = FindReleasedImage(view_, app_, one.request.image);
      if (released && engine::IsImageId(released->image.reference)) {
        names.insert(released->image.reference);
      }
    }
    return names;
  }

  ImageFacts FactsInCluster(const std::string& image, const HostImages& hosts) const {
    ImageFacts facts;
    if (hosts.newest.contains(image)) facts.on_hosts = hosts.newest.at(image);
    const auto released = FindReleasedImage(view_, app_, image);
    if (!released) return facts;
    // An image that no registry has is lost once no host has it.
    const std::string& reference = released->image.reference;
    if (engine::IsImageId(reference) && !hosts.newest.contains(reference)) return facts;
    facts.in_release = released->image;
    facts.first_released = released->first_released;
    return facts;
  }

  // Returns no reference if a dry run skips the build or the upload.
  Future<std::optional<std::string>> Obtain(const ServiceImage& one) {
    using Kind = ImageNotice::Kind;
    const ImageChoice& choice = one.choice;
    const std::string& image = one.request.image;
    KEELSON_CHECK(choice.action != Action::kAskRegistry, "a registry's response settles a choice");
    if (choice.action == Action::kFail) co_return absl::NotFoundError(choice.message);
    if (!choice.message.empty()) {
      context_.Report(ImageNotice{Kind::kWarning, one.service, image, choice.message});
    }
    if (choice.action == Action::kUse) co_return std::optional(choice.reference);
    if (dry_run_) {
      const Kind kind = choice.action == Action::kBuild ? Kind::kWouldBuild : Kind::kWouldUpload;
      context_.Report(ImageNotice{kind, one.service, image});
      co_return std::optional<std::string>();
    }
    if (!uploaded_.contains(image)) {
      KEELSON_AWAIT_VALUE(reference, BuildAndUpload(one));
      uploaded_[image] = std::move(reference);
    }
    co_return std::optional(uploaded_.at(image));
  }

  Future<std::string> BuildAndUpload(const ServiceImage& one) {
    KEELSON_CHECK(one.build != nullptr, "only a service with a build gets a local image");
    std::string id = one.choice.reference;
    if (one.choice.action == Action::kBuild) {
      KEELSON_AWAIT_VALUE(native, workstation().EnginePlatform());
      const BuildOptions options{.platform = BuildPlatform(one, CommonPlatform(view_), native)};
      KEELSON_AWAIT_OK(workstation().BuildImage(*one.build, options, ReportBuildOutput(context_)));
      KEELSON_AWAIT_VALUE(built, workstation().InspectImage(one.request.image));
      id = built.reference;
    }
    KEELSON_AWAIT_RESULT(reference, UploadImage(context_, LiveAgents(view_), id));
    co_return reference;
  }

  void Pin(const ServiceImage& one, const std::string& reference,
           model::ApplicationSpec* spec) const {
    if (const model::Release* const current = DesiredRelease(view_, app_)) {
      const auto old = current->application.services.find(one.service);
      if (old != current->application.services.end() && old->second->pinned &&
          ShortDigest(*old->second->pinned) != ShortDigest(reference)) {
        context_.Report(
            ImageChanged{one.service, one.request.image, *old->second->pinned, reference});
      }
    }
    model::ServiceSpec pinned = *spec->services.at(one.service);
    pinned.pinned = reference;
    spec->services[one.service] = std::move(pinned);
  }

  const Context& context_;
  const model::ClusterView& view_;
  const AppId app_;
  const bool dry_run_;
  std::vector<ServiceImage> services_;
  std::map<std::string, std::string> uploaded_;  // references by name; services may share an image
};

absl::Status AsImageFailure(const absl::Status& status) {
  return Refused(absl::FailedPreconditionError(status.message()));
}

}  // namespace

std::string DefaultImageName(const AppId& app, const std::string& service) {
  return absl::StrCat(app.str(), "-", service);
}

Future<Done> PinImages(const Context& context, const model::ClusterView& view, PinRequest request,
                       compose::Package* package) {
  auto services = UnpinnedServices(request, *package);
  if (!services.ok()) co_return services.status();
  if (services->empty()) co_return Done();
  const AppId app = package->application.name;
  ImagePinner pinner(context, view, app, request.dry_run, *std::move(services));
  KEELSON_AWAIT_RESULT(chosen, pinner.Choose());
  if (!chosen.ok()) {
    context.Report(ImagesNotPinned{std::string(chosen.status().message())});
    co_return Done();
  }
  KEELSON_AWAIT_RESULT(pinned, pinner.Apply(&package->application));
  if (!pinned.ok()) co_return AsImageFailure(pinned.status());
  if (request.dry_run) co_return Done();
  KEELSON_AWAIT_RESULT(delivered, DeliverImages(context, view, app, package->application));
  if (!delivered.ok()) co_return AsImageFailure(delivered.status());
  co_return Done();
}

}  // namespace keelson::control
