#include "cluster/control/images/image_survey.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/containers/tasks.h"
#include "cluster/control/deploy/service_selection.h"
#include "cluster/drivers/engine/image_name.h"
#include "cluster/model/platform.h"
#include "cluster/schedule/update_policy.h"

namespace keelson::control {
namespace {

KnownImage KnownImageOf(const api::FoundImage& found) {
  KnownImage image{.reference = found.reference, .since = found.named_at};
  if (!found.fingerprint.empty()) image.fingerprint = found.fingerprint;
  // A registry may have the same digest for more platforms than the host has pulled.
  if (engine::IsImageId(found.reference) && !found.platform.empty()) {
    image.platforms = {found.platform};
  }
  if (found.reference.ends_with("@" + found.id)) {
    image.unpushed = UnpushedForm{.id = found.id};
    if (!found.platform.empty()) image.unpushed->platforms = {found.platform};
  }
  return image;
}

Future<ImagesByName> SurveyHost(Agents& agents, api::HostAddress host,
                                std::set<std::string> names) {
  KEELSON_AWAIT_OK(agents.Ping(host, kPingTimeout));
  ImagesByName images;
  for (const std::string& name : names) {
    KEELSON_AWAIT_VALUE(found, agents.InspectImage(host, name));
    if (!found.id.empty()) images[name] = KnownImageOf(found);
  }
  co_return std::move(images);
}

std::set<std::string> PlatformsOfLiveHosts(const model::ClusterView& view) {
  std::set<std::string> platforms;
  for (const auto& [name, host] : view.hosts()) {
    if (host.live && host.info && host.info->engine)
      platforms.insert(PlatformOf(*host.info->engine));
  }
  return platforms;
}

int64_t FirstReleaseWith(const model::AppView& app, const std::string& reference) {
  const auto has_it = [&reference](const auto& one) { return one.second->pinned == reference; };
  for (const auto& [number, release] : app.releases) {
    if (absl::c_any_of(release.application.services, has_it)) return number;
  }
  return 0;
}

}  // namespace

bool IsSameImageName(const std::string& a, const std::string& b) {
  const engine::ImageName one = engine::ReadImageName(a);
  const engine::ImageName other = engine::ReadImageName(b);
  return one.repository == other.repository && one.tag == other.tag && one.digest == other.digest;
}

std::optional<KnownImage> PinnedIn(const model::AppView& app, const model::Release& release,
                                   const std::string& name) {
  std::optional<KnownImage> image;
  for (const auto& [service, spec] : release.application.services) {
    if (!spec->pinned) continue;
    // The users of one build may spell its name differently.
    if (spec->image != name &&
        !(engine::IsImageId(*spec->pinned) && IsSameImageName(spec->image, name)))
      continue;
    const std::string& reference = ImageOf(*spec);
    if (!image || (image->reference != reference &&
                   FirstReleaseWith(app, reference) > FirstReleaseWith(app, image->reference)))
      image = KnownImage{.reference = reference, .since = release.at};
    if (image->reference == reference && image->platforms.empty()) {
      image->platforms = spec->image_platforms;
    }
  }
  return image;
}

Future<HostImages> SurveyHosts(Agents& agents, std::vector<api::HostAddress> hosts,
                               std::set<std::string> names) {
  std::vector<Future<ImagesByName>> surveys;
  surveys.reserve(hosts.size());
  for (const api::HostAddress& host : hosts) surveys.push_back(SurveyHost(agents, host, names));
  HostImages result;
  absl::Status failure = Refused(absl::UnavailableError("the cluster has no live host"));
  for (size_t i = 0; i < hosts.size(); ++i) {
    const auto images = co_await std::move(surveys[i]);
    if (!images.ok()) {
      failure = images.status();
      continue;
    }
    result.responding.push_back(hosts[i]);
    for (const auto& [name, image] : *images) {
      KnownImage& newest = result.newest.try_emplace(name, image).first->second;
      if (image.since > newest.since) newest = image;
      // An agent of an earlier version reports no fingerprint.
      if (!newest.fingerprint && newest.reference == image.reference) newest = image;
      result.holders[name].insert(hosts[i].name);
    }
  }
  if (result.responding.empty()) co_return failure;
  co_return std::move(result);
}

Future<ImagesByName> SurveyWorkstation(Workstation* workstation, std::set<std::string> names) {
  KEELSON_CHECK(names.empty() || workstation != nullptr, "images are built on a workstation");
  std::vector<Future<KnownImage>> inspections;
  inspections.reserve(names.size());
  for (const std::string& name : names) inspections.push_back(workstation->InspectImage(name));
  ImagesByName images;
  auto name = names.begin();
  for (Future<KnownImage>& inspection : inspections) {
    const auto image = co_await std::move(inspection);
    if (image.ok()) images[*name] = *image;
    ++name;
  }
  co_return std::move(images);
}

Future<RegistryImages> SurveyRegistries(Agents& agents, api::HostAddress host,
                                        RegistryQueries queries) {
  std::vector<Future<api::FoundImage>> lookups;
  lookups.reserve(queries.size());
  for (const auto& [name, digest] : queries)
    lookups.push_back(agents.ResolveImage(host, name, digest));
  RegistryImages images;
  for (const auto& query : queries) {
    const std::string& name = query.first;
    Future<api::FoundImage>& lookup = lookups[images.size()];
    const auto found = co_await std::move(lookup);
    images[name] =
        found.value_or(api::FoundImage{.registry = api::FoundImage::Registry::kSilent,
                                       .registry_error = std::string(found.status().message())});
  }
  co_return std::move(images);
}

bool HasStoredData(const model::ClusterView& view, const model::ApplicationSpec& application,
                   const std::string& service) {
  const model::ServiceSpec& spec = *application.services.at(service);
  if (schedule::WritesLastingData(spec, application.volumes)) return true;
  const model::ServiceId id{application.name, service};
  return !spec.ephemeral && absl::c_any_of(view.resources().volumes(), [&id](const auto& entry) {
    const model::Volume& volume = entry.second;
    return volume.owner.service == id && !volume.removed &&
           volume.kind != model::DataKind::kNamedVolume;
  });
}

std::optional<ReleasedImage> FindReleasedImage(const model::ClusterView& view, const AppId& app,
                                               const std::string& name) {
  const model::Release* current = DesiredRelease(view, app);
  if (current == nullptr) return std::nullopt;
  const model::AppView& records = view.apps().at(app);
  auto pinned = PinnedIn(records, *current, name);
  const model::Release* const restored = RestoredRelease(view, app);
  const bool is_built = pinned && engine::IsImageId(pinned->reference);
  if (restored != nullptr && !is_built && PinnedIn(records, *restored, name)) {
    current = restored;
    pinned = PinnedIn(records, *restored, name);
  }
  if (!pinned) return std::nullopt;
  ReleasedImage released{.image = *pinned};
  for (auto release = records.releases.rbegin(); release != records.releases.rend(); ++release) {
    if (release->first > current->number) continue;
    const auto earlier = PinnedIn(records, release->second, name);
    if (!earlier || earlier->reference != pinned->reference) break;
    released.first_released = release->second.at;
  }
  return released;
}

std::optional<std::string> CommonPlatform(const model::ClusterView& view) {
  const std::set<std::string> platforms = PlatformsOfLiveHosts(view);
  if (platforms.size() != 1) return std::nullopt;
  return *platforms.begin();
}

Future<model::StringList> LearnPlatforms(Agents& agents, const model::ClusterView& view,
                                         api::HostAddress host, std::string reference) {
  model::StringList platforms;
  if (PlatformsOfLiveHosts(view).size() < 2) co_return platforms;
  const TransferCallback wait = [](int64_t /*done*/, int64_t /*total*/) {};
  KEELSON_AWAIT_OK(agents.PullImage(host, reference, "", wait));
  KEELSON_AWAIT_VALUE(found, agents.InspectImage(host, reference));
  if (!found.platform.empty()) platforms.push_back(found.platform);
  co_return platforms;
}

bool RunsOnAllHosts(const model::ClusterView& view, const model::StringList& platforms) {
  return absl::c_all_of(view.hosts(), [&platforms](const auto& entry) {
    const model::HostView& host = entry.second;
    return !host.info || !host.info->engine || RunsImage(host, platforms);
  });
}

}  // namespace keelson::control
