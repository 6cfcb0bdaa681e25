// What placement and rollouts need to know of a service, derived from its spec.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/model/service_spec.h"

namespace keelson::schedule {

// "node.labels.disk == ssd"
struct Constraint {
  std::string attribute = {};
  bool equal = true;
  std::string value = {};
  std::string text = {};  // As the user wrote it.
};

// Returns nothing if `text` has neither == nor !=.
std::optional<Constraint> ConstraintOf(const std::string& text);

// What one container takes from its host.
struct Load {
  double cpus = 0;  // Reserved.
  int64_t memory = 0;
  std::vector<model::PortId> host_ports = {};
};
Load LoadOf(const model::ServiceSpec& spec);

// A limit that the data of one container puts on the choice of its host.
struct Tie {
  enum class Kind { kOnly, kExcept };
  Kind kind = Kind::kOnly;
  std::set<std::string> hosts = {};
  std::string objection = {};  // Against any other host, as part of a sentence.

  bool Allows(const std::string& host) const {
    return hosts.contains(host) == (kind == Kind::kOnly);
  }
};

struct Service {
  std::string name = {};
  model::Shared<model::ServiceSpec> spec = {};
  int64_t replicas = 1;
  bool global = false;      // One container runs on each host that fits.
  bool stop_first = false;  // Two containers of a slot cannot exist at the same time.
  std::vector<Constraint> constraints = {};
  std::vector<std::string> invalid_constraints = {};
  std::vector<std::string> tolerated = {};  // Keys of taints.
  int64_t max_per_host = 0;                 // As in Docker, 0 sets no limit.
  double cpus = 0;                          // Reserved.
  int64_t memory = 0;
  std::string platform = {};  // "linux/arm64", or empty.
  // For each image with known platforms, the host must run one of them.
  std::vector<model::StringList> image_platforms = {};
  std::vector<model::PortId> host_ports = {};
  std::vector<std::string> host_paths = {};  // Those that may hold data, written or read.
  std::vector<std::string> beside = {};      // Services whose host it must share.
  std::set<std::string> peers = {};          // Set by MakePlan: see quorum.h.
  std::vector<Tie> ties = {};                // Set by DataPlacement, in a copy for one container.
  // Whether a drained or cordoned host is eligible. Placer sets it in a copy for one container.
  bool ignores_drain = false;
};
// Whether the service asks the engine for GPUs or other devices of a driver.
bool ReservesDevices(const model::ServiceSpec& spec);
// Whether the service has a host path that may hold data, and that Compose would create.
bool CreatesHostPaths(const model::ServiceSpec& spec);
Service ServiceOf(const std::string& name, const model::Shared<model::ServiceSpec>& spec);

}  // namespace keelson::schedule
