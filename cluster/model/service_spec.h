// One service of an application, as the compose loader leaves it: README.md, "An application".
// It has a field for each compose key that takes effect. Other keys stay in `origin`.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/container_spec.h"
#include "cluster/model/deploy_spec.h"
#include "cluster/model/discovery_spec.h"
#include "cluster/model/job_spec.h"
#include "cluster/model/mount_spec.h"
#include "cluster/model/origin.h"
#include "cluster/model/port_spec.h"
#include "cluster/model/route_spec.h"

namespace keelson::model {

struct ServiceSpec {
  std::string image = {};
  // The image that the name meant at the deployment: "nginx@sha256:...", or the id "sha256:..." of
  // an image that no registry has.
  std::optional<std::string> pinned = {};
  StringList image_platforms = {};  // Of that image: "linux/amd64". Empty if they are unknown.
  std::string platform = {};
  std::string pull_policy = {};

  std::string container_name = {};
  bool underscore_names = false;  // Containers are named "shop_web_1", as by Compose 1.
  std::string hostname = {};
  std::string domainname = {};
  StringMap labels = {};
  StringMap annotations = {};
  ProcessSpec process = {};
  SecuritySpec security = {};
  LimitSpec limits = {};
  std::vector<DeviceRequest> gpus = {};
  std::optional<Restart> restart = {};
  std::optional<HealthcheckSpec> healthcheck = {};
  std::optional<LoggingSpec> logging = {};
  std::vector<InitContainer> pre_start = {};
  std::vector<Hook> post_start = {};
  std::vector<Hook> pre_stop = {};

  std::vector<MountSpec> mounts = {};  // Stored as "volumes".
  StringList volumes_from = {};

  NamespaceMode network_mode = {};
  std::map<std::string, NetworkAttachment> networks = {};
  std::string mac_address = {};
  ResolverSpec resolver = {};
  std::vector<PortSpec> ports = {};
  StringList expose = {};

  std::map<std::string, Dependency> depends_on = {};
  DeploySpec deploy = {};

  // Keelson's extensions, stored as "x-exclusive" and so on.
  bool exclusive = false;
  bool ephemeral = false;  // The data of its slots may be lost. Named volumes have their own key.
  bool proxy_protocol = false;
  std::optional<int64_t> priority = {};
  StringList tolerations = {};
  // If false, the engine's socket and loopback ports do not keep the application on one host.
  bool single_host = true;
  // Stored under these names, since 8a4b631 stored `x-schedule` and the like without applying them.
  std::optional<ScheduleSpec> schedule = {};
  std::vector<RouteSpec> routes = {};
  std::optional<CanarySpec> canary = {};
  ListingSpec listing = {};
  StringMap registry_links = {};  // By alias: a name below service.keelson.
  std::vector<TemplateSpec> templates = {};
  NeighbourSpec neighbours = {};
  bool create_only = false;

  // Set by `kvctl up --swarm`: templates are expanded, and a container that exits or turns
  // unhealthy is replaced. It is false only after a user has ended that, which tells such a release
  // from one whose client has dropped the field.
  std::optional<bool> swarm = {};

  // Release 8a4b631 stored `annotations`, device reservations, the job modes and the timing of
  // restarts without applying them. They take effect only if a deployment has set this flag.
  bool all_keys = false;

  Origin origin = {};
  friend bool operator==(const ServiceSpec&, const ServiceSpec&) = default;
};
void Describe(Fields<ServiceSpec>& field);

enum SpecPart {
  kInNoPart = 0,
  kInHash = 1,      // A change of the field replaces the container.
  kInRuns = 2,      // The field also applies to a container that runs once.
  kInEndpoint = 4,  // All hosts and all users may read the field.
};

// Returns the fields of that part. All others, and `origin`, have their defaults.
ServiceSpec PartOfSpec(const ServiceSpec& spec, SpecPart part);

// The reference by which a host gets the image.
inline const std::string& ImageOf(const ServiceSpec& spec) {
  return spec.pinned ? *spec.pinned : spec.image;
}

// Separates the application, the service and the number in a container's default name.
inline const char* NameSeparatorOf(const ServiceSpec& spec) {
  return spec.underscore_names ? "_" : "-";
}

inline bool IsGlobal(const ServiceSpec& spec) {
  return spec.deploy.mode == DeploySpec::Mode::kGlobal ||
         (spec.all_keys && spec.deploy.mode == DeploySpec::Mode::kGlobalJob);
}

// Whether the service's containers are meant to exit, so that a rollout waits for their success.
inline bool RunsToCompletion(const ServiceSpec& spec) {
  return spec.all_keys && (spec.deploy.mode == DeploySpec::Mode::kReplicatedJob ||
                           spec.deploy.mode == DeploySpec::Mode::kGlobalJob);
}

// The name in HostInfo::features of an agent that knows ServiceSpec::swarm.
inline constexpr char kSwarmFeature[] = "swarm";

inline bool FollowsSwarm(const ServiceSpec& spec) { return spec.swarm.value_or(false); }

inline int64_t ReplicasOf(const ServiceSpec& spec) { return spec.deploy.replicas.value_or(1); }

// The engine's restart policy: `restart`, or else `deploy.restart_policy`.
Restart RestartOf(const ServiceSpec& spec);

// Whether the service has a `healthcheck` that neither `disable` nor the test NONE turns off.
inline bool HasHealthcheck(const ServiceSpec& spec) {
  const std::optional<HealthcheckSpec>& check = spec.healthcheck;
  return check && !check->disable && check->test != StringList{"NONE"};
}

// Whether `deploy.restart_policy` asks for more than the engine can do, so that the agent restarts
// the container.
bool HasTimedRestarts(const ServiceSpec& spec);

// The services whose namespaces or volumes this service uses. It runs on their host.
std::vector<std::string> NamespaceOwnersOf(const ServiceSpec& spec);

}  // namespace keelson::model
