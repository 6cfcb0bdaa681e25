// Collects what the hosts, the registries and the stored releases know of image names.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/control/seams.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

struct HostImages {
  std::vector<api::HostAddress> responding = {};  // never empty
  // For each name that some host has, the image that got this name last.
  std::map<std::string, KnownImage> newest = {};
  std::map<std::string, std::set<std::string>> holders = {};  // the hosts that have each name
};

// Asks all `hosts` in parallel. Fails if none responds.
Future<HostImages> SurveyHosts(Agents& agents, std::vector<api::HostAddress> hosts,
                               std::set<std::string> names);

using ImagesByName = std::map<std::string, KnownImage>;

// Returns those of `names` that the workstation has. It is used only if there are names.
Future<ImagesByName> SurveyWorkstation(Workstation* workstation, std::set<std::string> names);

using RegistryImages = std::map<std::string, api::FoundImage>;

// The names to look up, each with the digest that it probably still has.
using RegistryQueries = std::map<std::string, std::optional<std::string>>;

// Asks the registries in parallel, through `host`. A failed call counts as an unreachable registry.
Future<RegistryImages> SurveyRegistries(Agents& agents, api::HostAddress host,
                                        RegistryQueries queries);

struct ReleasedImage {
  KnownImage image = {};
  model::Millis first_released = 0;  // all releases since then have had this image
};

// Whether the service mounts data that must last, or its image has declared a volume.
bool HasStoredData(const model::ClusterView& view, const model::ApplicationSpec& application,
                   const std::string& service);

// Returns the image that `release` of `app` has pinned for `name`. After a partial deployment or
// rollback, its services may have several; the one that was introduced last then counts.
std::optional<KnownImage> PinnedIn(const model::AppView& app, const model::Release& release,
                                   const std::string& name);

// Returns the image that the desired release of `app` has pinned for `name`. After a rollback,
// an image from a registry is that of the restored release.
std::optional<ReleasedImage> FindReleasedImage(const model::ClusterView& view, const AppId& app,
                                               const std::string& name);

// Returns "linux/amd64", for example, if all live hosts have the same platform.
std::optional<std::string> CommonPlatform(const model::ClusterView& view);

// A registry does not list the platform of an image in the OCI format that has no index. If the
// hosts differ, this function has `host` pull such an image, and returns its platform. Otherwise it
// returns none. REQUIRES: `view` outlives the future.
Future<model::StringList> LearnPlatforms(Agents& agents, const model::ClusterView& view,
                                         api::HostAddress host, std::string reference);

// Whether every host of the cluster, lost or not, runs an image with these platforms.
bool RunsOnAllHosts(const model::ClusterView& view, const model::StringList& platforms);

// Whether both names mean one image, such as "app" and "docker.io/library/app:latest".
bool IsSameImageName(const std::string& a, const std::string& b);

}  // namespace keelson::control
