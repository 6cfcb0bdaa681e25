#include "cluster/control/image_survey.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/tasks.h"

namespace keelson::control {
namespace {

using ImagesByName = std::map<std::string, KnownImage>;

Future<ImagesByName> SurveyHost(Agents& agents, api::HostAddress host,
                                std::set<std::string> names) {
  KEELSON_AWAIT_OK(agents.Ping(host, kPingTimeout));
  ImagesByName images;
  for (const std::string& name : names) {
    KEELSON_AWAIT_VALUE(found, agents.InspectImage(host, name));
    if (!found.id.empty()) images[name] = {.reference = found.reference, .since = found.named_at};
  }
  co_return std::move(images);
}

std::optional<std::string> PinnedIn(const model::Release& release, const std::string& name) {
  for (const auto& [service, spec] : release.application.services) {
    if (spec->image == name && spec->pinned) return spec->pinned;
  }
  return std::nullopt;
}

}  // namespace

Future<HostImages> SurveyHosts(Agents& agents, std::vector<api::HostAddress> hosts,
                               std::set<std::string> names) {
  std::vector<Future<ImagesByName>> surveys;
  surveys.reserve(hosts.size());
  for (const api::HostAddress& host : hosts) surveys.push_back(SurveyHost(agents, host, names));
  HostImages result;
  absl::Status failure = absl::UnavailableError("the cluster has no live host");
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
    }
  }
  if (result.responding.empty()) co_return failure;
  co_return std::move(result);
}

Future<RegistryImages> SurveyRegistries(Agents& agents, api::HostAddress host,
                                        std::set<std::string> names) {
  std::vector<Future<api::FoundImage>> lookups;
  lookups.reserve(names.size());
  for (const std::string& name : names) lookups.push_back(agents.ResolveImage(host, name));
  RegistryImages images;
  for (const std::string& name : names) {
    Future<api::FoundImage>& lookup = lookups[images.size()];
    const auto found = co_await std::move(lookup);
    images[name] =
        found.value_or(api::FoundImage{.registry = api::FoundImage::Registry::kSilent,
                                       .registry_error = std::string(found.status().message())});
  }
  co_return std::move(images);
}

std::optional<ReleasedImage> FindReleasedImage(const model::ClusterView& view, const AppId& app,
                                               const std::string& name) {
  const model::Release* const current = DesiredRelease(view, app);
  const auto pinned = current != nullptr ? PinnedIn(*current, name) : std::nullopt;
  if (!pinned) return std::nullopt;
  ReleasedImage released{.image = {.reference = *pinned, .since = current->at}};
  const model::AppView& records = view.apps().at(app);
  for (auto release = records.releases.rbegin(); release != records.releases.rend(); ++release) {
    if (release->first > records.desired->release) continue;
    if (PinnedIn(release->second, name) != pinned) break;
    released.first_released = release->second.at;
  }
  return released;
}

std::optional<std::string> CommonPlatform(const model::ClusterView& view) {
  std::set<std::string> platforms;
  for (const auto& [name, host] : view.hosts()) {
    if (!host.live || !host.info || !host.info->engine) continue;
    std::string architecture = host.info->engine->architecture;
    if (architecture == "x86_64") architecture = "amd64";
    if (architecture == "aarch64") architecture = "arm64";
    platforms.insert(absl::StrCat(host.info->engine->os, "/", architecture));
  }
  if (platforms.size() != 1) return std::nullopt;
  return *platforms.begin();
}

}  // namespace keelson::control
