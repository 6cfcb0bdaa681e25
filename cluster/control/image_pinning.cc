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
#include "cluster/control/image_builder.h"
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
    ServiceImage one{.service = name};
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
    one.request.prefers_pushed_build = has_build && one.build->spec.platforms.size() > 1;
    one.request.may_assume_unchanged = request.options.may_assume_unchanged;
    services.push_back(std::move(one));
  }
  return services;
}

// One run of PinImages.
class ImagePinner {
 public:
  ImagePinner(const Context& context, const model::ClusterView& view,
              const compose::Package& package, bool dry_run, std::vector<ServiceImage> services)
      : context_(context),
        view_(view),
        app_(package.application.name),
        dry_run_(dry_run),
        services_(std::move(services)),
        builder_(context, package.builds, CommonPlatform(view)) {}

  // Makes a choice for each service. Fails if no agent can be asked.
  Future<Done> Choose() {
    if (!context_.agents.ok()) co_return context_.agents.status();
    Agents& agents = **context_.agents;
    KEELSON_AWAIT_VALUE(hosts, SurveyHosts(agents, AgentsWithEngine(view_), NamesToSurvey()));
    hosts_ = hosts;
    RegistryQueries unresolved;
    for (ServiceImage& one : services_) {
      one.facts = FactsInCluster(one.request.image);
      if (one.request.can_be_built) {
        KEELSON_AWAIT_RESULT(local, workstation().InspectImage(one.request.image));
        if (local.ok()) one.facts.on_workstation = *local;
      }
      one.choice = ChooseImage(one.request, one.facts, context_.now());
      if (one.choice.action != Action::kAskRegistry) continue;
      unresolved[one.request.image] = ExpectedDigest(one.facts);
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
      KEELSON_AWAIT_RESULT(image, Obtain(one));
      if (!image.ok()) {
        failures.push_back(
            absl::StrCat(one.service, ": ", one.request.image, ": ", image.status().message()));
      } else if (image->has_value()) {
        Pin(one, **image, spec);
      } else if (one.choice.action == Action::kUpload) {
        // A plan shows where the workstation's image could run.
        model::ServiceSpec planned = *spec->services.at(one.service);
        planned.image_platforms = one.choice.image.platforms;
        spec->services[one.service] = std::move(planned);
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
      if (released) names.insert(released->image.reference);
    }
    return names;
  }

  ImageFacts FactsInCluster(const std::string& image) const {
    ImageFacts facts;
    if (hosts_.newest.contains(image)) facts.on_hosts = hosts_.newest.at(image);
    auto released = FindReleasedImage(view_, app_, image);
    if (!released) return facts;
    KnownImage& known = released->image;
    if (const auto copy = hosts_.newest.find(known.reference); copy != hosts_.newest.end()) {
      known.fingerprint = copy->second.fingerprint;
      if (known.platforms.empty()) known.platforms = copy->second.platforms;
    } else if (engine::IsImageId(known.reference)) {
      return facts;  // An image that no registry has is lost once no host has it.
    }
    facts.in_release = known;
    facts.first_released = released->first_released;
    return facts;
  }

  // A lookup with an expected digest yields no platforms, so they must be known or not matter.
  std::optional<std::string> ExpectedDigest(const ImageFacts& facts) const {
    if (!facts.in_release || engine::IsImageId(facts.in_release->reference)) return std::nullopt;
    if (facts.in_release->platforms.empty() && !CommonPlatform(view_)) return std::nullopt;
    return engine::ReadImageName(facts.in_release->reference).digest;
  }

  // Returns no image if a dry run skips the build or the upload.
  Future<std::optional<KnownImage>> Obtain(const ServiceImage& one) {
    using Kind = ImageNotice::Kind;
    const ImageChoice& choice = one.choice;
    const std::string& image = one.request.image;
    KEELSON_CHECK(choice.action != Action::kAskRegistry, "a registry's response settles a choice");
    if (choice.action == Action::kFail) co_return absl::NotFoundError(choice.message);
    if (!choice.message.empty()) {
      context_.Report(ImageNotice{Kind::kWarning, one.service, image, choice.message});
    }
    if (choice.action == Action::kUse) co_return std::optional(choice.image);
    if (dry_run_) {
      const Kind kind = choice.action == Action::kBuild ? Kind::kWouldBuild : Kind::kWouldUpload;
      context_.Report(ImageNotice{kind, one.service, image});
      co_return std::optional<KnownImage>();
    }
    if (!uploaded_.contains(image)) {
      KEELSON_AWAIT_VALUE(uploaded, BuildAndUpload(one));
      uploaded_[image] = std::move(uploaded);
    }
    co_return std::optional(uploaded_.at(image));
  }

  Future<KnownImage> BuildAndUpload(const ServiceImage& one) {
    KEELSON_CHECK(one.build != nullptr, "only a service with a build gets a local image");
    KnownImage image = one.choice.image;
    if (one.choice.action == Action::kBuild) {
      const BuildOptions options;
      KEELSON_AWAIT_OK(builder_.Build(*one.build, options));
      KEELSON_AWAIT_VALUE(built, workstation().InspectImage(one.request.image));
      if (HasSameContent(built, one.facts.in_release)) co_return *one.facts.in_release;
      image = built;
    }
    KEELSON_AWAIT_VALUE(id, UploadImage(context_, UploadTargets(one.facts), image.reference));
    image.reference = id;
    co_return image;
  }

  // A host with the previous image probably has most layers of the new one, so it comes first.
  std::vector<api::HostAddress> UploadTargets(const ImageFacts& facts) const {
    std::vector<api::HostAddress> targets = hosts_.responding;
    const auto holders =
        facts.in_release ? hosts_.holders.find(facts.in_release->reference) : hosts_.holders.end();
    if (holders == hosts_.holders.end()) return targets;
    absl::c_stable_partition(targets,
                             [&](const auto& host) { return holders->second.contains(host.name); });
    return targets;
  }

  // Returns the service in the current release, if it is pinned there.
  const model::ServiceSpec* FindPinned(const std::string& service) const {
    const model::Release* const current = DesiredRelease(view_, app_);
    if (current == nullptr) return nullptr;
    const auto found = current->application.services.find(service);
    if (found == current->application.services.end() || !found->second->pinned) return nullptr;
    return &*found->second;
  }

  void Pin(const ServiceImage& one, const KnownImage& image, model::ApplicationSpec* spec) const {
    model::ServiceSpec pinned = *spec->services.at(one.service);
    pinned.pinned = image.reference;
    pinned.image_platforms = image.platforms;
    const model::ServiceSpec* const old = FindPinned(one.service);
    if (old != nullptr && ShortDigest(*old->pinned) != ShortDigest(image.reference)) {
      context_.Report(ImageChanged{one.service, one.request.image, *old->pinned, image.reference});
    } else if (old != nullptr &&
               (!old->image_platforms.empty() || RunsOnAllHosts(view_, image.platforms))) {
      // An unchanged image gets platforms only if they exclude a host.
      pinned.image_platforms = old->image_platforms;
    }
    spec->services[one.service] = std::move(pinned);
  }

  const Context& context_;
  const model::ClusterView& view_;
  const AppId app_;
  const bool dry_run_;
  std::vector<ServiceImage> services_;
  ImageBuilder builder_;
  HostImages hosts_;
  std::map<std::string, KnownImage> uploaded_;  // by name; services may share an image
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
  ImagePinner pinner(context, view, *package, request.dry_run, *std::move(services));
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
