#include "cluster/control/images/image_pinning.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/containers/tasks.h"
#include "cluster/control/deploy/service_selection.h"
#include "cluster/control/images/image_publisher.h"
#include "cluster/control/images/image_survey.h"
#include "cluster/control/images/image_tags.h"
#include "cluster/control/images/service_image.h"
#include "cluster/drivers/engine/image_name.h"

namespace keelson::control {
namespace {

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
        publisher_(context, package.builds, CommonPlatform(view)) {}

  Future<Done> ReadTags() {
    // A plan also works without a quorum, and needs the tags only if it asks no registry.
    if (dry_run_ && DesiredRelease(view_, app_) != nullptr &&
        absl::c_none_of(services_, KeepsImage))
      co_return Done();
    if (!context_.agents.ok()) co_return Done();
    KEELSON_AWAIT_RESULT(tags, ReadImageTags(context_, app_, CurrentRelease(view_, app_),
                                             dry_run_ ? VoidTags::kKeep : VoidTags::kRemove));
    if (!tags.ok() && !dry_run_) co_return tags.status();
    tags_ = tags.value_or(ImageTags());
    co_return Done();
  }

  // Makes each choice that needs no registry. Fails if no agent can be asked.
  Future<Done> Choose() {
    if (!context_.agents.ok()) co_return context_.agents.status();
    Future<HostImages> survey =
        SurveyHosts(**context_.agents, AgentsWithEngine(view_), NamesToSurvey());
    KEELSON_AWAIT_RESULT(local, SurveyWorkstation(context_.workstation, BuildableNames()));
    // The workstation keeps this result for the builds.
    if (!dry_run_ &&
        absl::c_any_of(services_, [](const auto& one) { return one.request.can_be_built; }))
      KEELSON_AWAIT(context_.workstation->EnginePlatform());
    KEELSON_AWAIT_VALUE(hosts, std::move(survey));
    hosts_ = hosts;
    for (ServiceImage& one : services_) {
      const std::string& image = one.request.image;
      one.facts = FactsInCluster(image);
      if (KeepsImage(one) && one.facts.in_release) PreferOwnPin(one, &*one.facts.in_release);
      if (const auto tag = tags_.find(image); tag != tags_.end() && KeepsImage(one)) {
        one.facts.in_release =
            KnownImage{.reference = tag->second.reference, .since = tag->second.at};
        one.facts.in_release->platforms = tag->second.platforms;
        one.facts.first_released = tag->second.at;
      }
      if (local.ok() && local->contains(image)) one.facts.on_workstation = local->at(image);
      one.choice = ChooseImage(one.request, one.facts, context_.now());
    }
    co_return Done();
  }

  // If no agent can be asked, a container must not be replaced merely because it loses its pin.
  void KeepPins(model::ApplicationSpec* spec) const {
    for (const ServiceImage& one : services_) {
      auto released = FindReleasedImage(view_, app_, one.request.image);
      if (!one.request.may_assume_unchanged) continue;
      if (one.build != nullptr) {
        const model::ServiceSpec* const own = FindPinned(one.service);
        if (one.build->service != one.service && own != nullptr &&
            own->image == spec->services.at(one.service)->image)
          Pin(one, {.reference = ImageOf(*own), .platforms = own->image_platforms}, spec);
        continue;
      }
      if (!released) continue;
      PreferOwnPin(one, &released->image);
      Pin(one, released->image, spec);
    }
  }

  // Carries out the choices, and writes the references into `spec`.
  Future<Done> Apply(model::ApplicationSpec* spec) {
    // The builds that are certain run while the registries are asked and the hosts pull.
    const std::vector<const ServiceImage*> certain = AnnounceBuilds();
    Future<Done> lookups = AskRegistries(*spec);
    for (const ServiceImage* const one : certain) KEELSON_AWAIT(Publish(*one));
    KEELSON_AWAIT_OK(std::move(lookups));
    AnnounceBuilds();
    std::vector<std::string> failures;
    for (const ServiceImage& one : services_) {
      KEELSON_AWAIT_RESULT(image, Obtain(one));
      if (!image.ok()) {
        failures.push_back(
            absl::StrCat(one.service, ": ", one.request.image, ": ", image.status().message()));
      } else if (image->has_value()) {
        ReportChange(one, **image, *spec);
        Pin(one, **image, spec);
      } else if (one.choice.action == Action::kUpload) {
        // A plan shows where the workstation's image could run.
        model::ServiceSpec planned = *spec->services.at(one.service);
        planned.image_platforms = one.choice.image.platforms;
        spec->services[one.service] = std::move(planned);
      }
    }
    if (failures.empty()) co_return Done();
    NameSilentHosts(&failures);
    co_return absl::FailedPreconditionError(absl::StrJoin(failures, "\n"));
  }

  void ReportPulls() const {
    std::set<std::string> names;
    for (const ServiceImage& one : services_) {
      if (IsPulled(one) && names.insert(one.request.image).second)
        context_.Report(ImagePulled{one.request.image});
    }
  }

 private:
  using Action = ImageChoice::Action;

  static bool IsPulled(const ServiceImage& one) {
    return one.choice.action == Action::kUse && one.facts.registry &&
           one.facts.registry->reference == one.choice.image.reference;
  }

  // After a rollback or a colleague's deployment, new settings would meet other code unnoticed.
  static bool IgnoresLocalBuild(const ServiceImage& one) {
    const ImageFacts& facts = one.facts;
    return one.choice.action == Action::kUse && facts.on_workstation && facts.in_release &&
           one.choice.image.reference == facts.in_release->reference &&
           engine::IsImageId(facts.in_release->reference) && facts.on_workstation->fingerprint &&
           facts.in_release->fingerprint && !HasSameContent(facts.on_workstation, facts.in_release);
  }

  static bool KeepsImage(const ServiceImage& one) {
    const PullPolicy::Kind policy = one.request.policy.kind;
    return policy == PullPolicy::Kind::kMissing || policy == PullPolicy::Kind::kNever;
  }

  // A service with data does not follow another one that has been updated under the same name.
  void PreferOwnPin(const ServiceImage& one, KnownImage* released) const {
    const model::ServiceSpec* const own = FindPinned(one.service);
    if (own == nullptr || own->image != one.request.image || own->pinned == released->reference)
      return;
    if (engine::IsImageId(ImageOf(*own)) || engine::IsImageId(released->reference) ||
        !HasStoredData(view_, CurrentRelease(view_, app_)->application, one.service))
      return;
    *released = KnownImage{.reference = ImageOf(*own), .since = released->since};
    released->platforms = own->image_platforms;
  }

  static bool IsFromWorkstation(const ServiceImage& one) {
    return one.choice.action == Action::kBuild || one.choice.action == Action::kUpload;
  }

  // An image that was not found may be on a host that the survey has missed.
  void NameSilentHosts(std::vector<std::string>* failures) const {
    if (absl::c_none_of(services_,
                        [](const auto& one) { return one.choice.action == Action::kFail; }))
      return;
    std::set<std::string> silent;
    for (const api::HostAddress& host : LiveAgents(view_)) silent.insert(host.name);
    for (const api::HostAddress& host : hosts_.responding) silent.erase(host.name);
    if (silent.empty()) return;
    failures->push_back(absl::StrCat("the images of ", absl::StrJoin(silent, ", "),
                                     " are unknown, because the agent or its engine did not list "
                                     "them; check `kvctl node ls`, and try again"));
  }

  // Returns the services whose image comes from the workstation, as far as that is known.
  std::vector<const ServiceImage*> AnnounceBuilds() {
    std::vector<const ServiceImage*> local;
    for (const ServiceImage& one : services_) {
      if (dry_run_ || !IsFromWorkstation(one)) continue;
      if (one.choice.action == Action::kBuild) publisher_.Announce(*one.build);
      local.push_back(&one);
    }
    return local;
  }

  // Settles the remaining choices. Reports nothing, because a build may be reporting.
  Future<Done> AskRegistries(model::ApplicationSpec spec) {
    RegistryQueries queries;
    for (const ServiceImage& one : services_) {
      if (one.choice.action != Action::kAskRegistry) continue;
      queries[one.request.image] = ExpectedDigest(one.facts);
    }
    KEELSON_AWAIT_VALUE(resolved,
                        SurveyRegistries(**context_.agents, hosts_.responding.front(), queries));
    bool fails = false;
    for (ServiceImage& one : services_) {
      if (one.choice.action == Action::kAskRegistry) {
        one.facts.registry = resolved.at(one.request.image);
        one.choice = ChooseImage(one.request, one.facts, context_.now());
      }
      if (one.choice.action == Action::kUse && one.facts.registry)
        KEELSON_AWAIT(CompletePlatforms(one));
      if (one.choice.action == Action::kUse) Pin(one, one.choice.image, &spec);
      fails |= one.choice.action == Action::kFail;
    }
    if (dry_run_ || fails || absl::c_none_of(services_, IsFromWorkstation)) co_return Done();
    KEELSON_AWAIT(PrefetchImages(context_, view_, app_, spec));
    co_return Done();
  }

  // If this fails, the delivery reports why the image cannot be pulled.
  Future<Done> CompletePlatforms(ServiceImage& one) {
    KnownImage& image = one.choice.image;
    if (dry_run_ || !image.platforms.empty() || !IsPulled(one)) co_return Done();
    KEELSON_AWAIT_VALUE(platforms, LearnPlatforms(**context_.agents, view_,
                                                  hosts_.responding.front(), image.reference));
    image.platforms = std::move(platforms);
    co_return Done();
  }

  // An image that is built in any case needs no inspection.
  std::set<std::string> BuildableNames() const {
    std::set<std::string> names;
    for (const ServiceImage& one : services_) {
      const bool rebuilds = one.request.policy.kind == PullPolicy::Kind::kBuild;
      if (one.request.can_be_built && !rebuilds) names.insert(one.request.image);
    }
    return names;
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
    if (IgnoresLocalBuild(one)) {
      context_.Report(ImageNotice{Kind::kWarning, one.service, image,
                                  "stays as it is deployed, because this machine's build is older "
                                  "than that release; --build builds and deploys it again"});
    }
    if (choice.action == Action::kUse) co_return std::optional(choice.image);
    if (dry_run_) {
      const Kind kind = choice.action == Action::kBuild ? Kind::kWouldBuild : Kind::kWouldUpload;
      context_.Report(ImageNotice{kind, one.service, image});
      co_return std::optional<KnownImage>();
    }
    KEELSON_AWAIT_VALUE(published, Publish(one));
    co_return std::optional(std::move(published));
  }

  Future<KnownImage> Publish(const ServiceImage& one) {
    KEELSON_CHECK(one.build != nullptr, "only a service with a build gets a local image");
    PublishRequest request{.build = one.build,
                           .name = one.request.image,
                           .deployed = one.facts.in_release,
                           .hosts = UploadTargets(one.facts)};
    if (one.choice.action == Action::kUpload) request.built = one.choice.image;
    return publisher_.Publish(std::move(request));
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
    const model::Release* const current = CurrentRelease(view_, app_);
    if (current == nullptr) return nullptr;
    const auto found = current->application.services.find(service);
    if (found == current->application.services.end() || !found->second->pinned) return nullptr;
    return &*found->second;
  }

  void ReportChange(const ServiceImage& one, const KnownImage& image,
                    const model::ApplicationSpec& spec) const {
    const std::string& name = one.request.image;
    const model::ServiceSpec* const old = FindPinned(one.service);
    if (old == nullptr && !tags_.contains(name)) return;
    const std::string& from = old != nullptr ? ImageOf(*old) : tags_.at(name).reference;
    if (ShortDigest(from) == ShortDigest(image.reference)) return;
    const bool has_moved =
        (old == nullptr || old->image == name) && one.facts.registry && one.build == nullptr;
    context_.Report(ImageChanged{one.service, name, from, image.reference,
                                 has_moved && HasStoredData(view_, spec, one.service)});
  }

  void Pin(const ServiceImage& one, const KnownImage& image, model::ApplicationSpec* spec) const {
    model::ServiceSpec pinned = *spec->services.at(one.service);
    pinned.pinned = image.reference;
    pinned.image_platforms = image.platforms;
    const model::ServiceSpec* const old = FindPinned(one.service);
    if (old != nullptr && ShortDigest(*old->pinned) == ShortDigest(image.reference) &&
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
  ImagePublisher publisher_;
  HostImages hosts_;
  ImageTags tags_;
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
  KEELSON_AWAIT_OK(pinner.ReadTags());
  KEELSON_AWAIT_RESULT(chosen, pinner.Choose());
  if (!chosen.ok()) {
    context.Report(ImagesNotPinned{std::string(chosen.status().message())});
    pinner.KeepPins(&package->application);
    co_return Done();
  }
  KEELSON_AWAIT_RESULT(pinned, pinner.Apply(&package->application));
  if (!pinned.ok()) co_return AsImageFailure(pinned.status());
  if (request.dry_run) co_return Done();
  KEELSON_AWAIT_RESULT(delivered,
                       DeliverImages(context, view, app, package->application, request.delivery));
  if (!delivered.ok()) co_return AsImageFailure(delivered.status());
  pinner.ReportPulls();
  co_return Done();
}

Future<Done> DeliverRemainingImages(const Context& context, const model::ClusterView& view,
                                    const model::ApplicationSpec& spec) {
  if (!context.agents.ok()) co_return Done();
  KEELSON_AWAIT_RESULT(delivered,
                       DeliverImages(context, view, spec.name, spec, Delivery::kRemaining));
  if (delivered.ok()) co_return Done();
  const std::string warning = absl::StrCat(
      "are not yet on all hosts, which keep trying to get them: ", delivered.status().message());
  context.Report(ImageNotice{ImageNotice::Kind::kWarning, spec.name.str(), "images", warning});
  co_return Done();
}

}  // namespace keelson::control
