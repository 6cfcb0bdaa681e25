// The records of a host: what its agent reports, and what operators set.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/model/ids.h"
#include "cluster/model/origin.h"
#include "cluster/model/volume.h"

namespace keelson::model {

struct EngineFacts {
  std::string version = {};
  std::string os = {};
  std::string architecture = {};
  Origin origin = {};
  friend bool operator==(const EngineFacts&, const EngineFacts&) = default;
};

// A port of the host on which a program outside the cluster listens.
struct HeldPort {
  int64_t port = 0;
  std::string protocol = {};
  std::string holder = {};
  Origin origin = {};
  friend bool operator==(const HeldPort&, const HeldPort&) = default;
};

// The result of one probe that a host runs on itself.
struct Condition {
  bool ok = true;
  std::string message = {};  // The cause, if the probe fails.
  Millis since = 0;
  // The probe has failed for longer than the grace period. The host decides that by its own clock.
  bool lasting = false;
  Origin origin = {};
  friend bool operator==(const Condition&, const Condition&) = default;
};

inline bool HasFailed(const std::optional<Condition>& condition) {
  return condition && !condition->ok;
}

// A published port that the host could not open.
struct FailedPort {
  int64_t port = 0;
  std::string protocol = {};
  std::string address = {};  // Empty if the port is published at all addresses.
  std::string error = {};
  Millis since = 0;
  Origin origin = {};
  friend bool operator==(const FailedPort&, const FailedPort&) = default;
};

// A condition that is absent has not been probed.
struct HostConditions {
  std::optional<Condition> engine = {};   // The container engine responds.
  std::optional<Condition> network = {};  // The overlay network and the firewall are set up.
  std::optional<Condition> ports = {};    // All published ports are open.
  std::optional<Condition> disk = {};     // The disks of the engine and the agent have free space.
  // No such disk is nearly full. A failure is only a warning, and precedes that of `disk`.
  std::optional<Condition> disk_reserve = {};
  std::optional<Condition> dns = {};  // Containers reach the host's name server.
  std::vector<FailedPort> failed_ports = {};
  // By host: whether its `probe_address` responds. In a large cluster a host probes only a few.
  std::map<std::string, Condition> peers = {};
  // Only in the endpoint index, which omits the probes: HostView::isolation.
  std::optional<Condition> isolation = {};
  Origin origin = {};
  friend bool operator==(const HostConditions&, const HostConditions&) = default;
};

// hosts/HOST/info, written by the host's agent.
struct HostInfo {
  std::string address = {};  // The address at which other hosts reach this one.
  int64_t port = 0;          // The agent's port.
  int64_t subnet = 0;
  double cpus = 0;
  int64_t memory = 0;  // bytes
  std::optional<EngineFacts> engine = {};
  std::string version = {};
  std::string role = {};   // "manager" or "worker", as in Swarm. An older agent reports none.
  Millis clock_ahead = 0;  // Compared with the store's members.
  std::vector<HeldPort> held_ports = {};
  // The names of the volumes of compose projects, and of the project directories, on its disk.
  std::vector<std::string> volumes = {};
  // The engine's other named volumes, and the host paths in `volume_records` that exist.
  // Absent until the agent has listed them, and if it is older.
  std::optional<std::vector<std::string>> other_volumes = {};
  // By name: what the host knows of the volumes that its containers have used.
  std::map<std::string, Volume> volume_records = {};
  // By name: OptionsDigestOf each of the engine's volumes. An older agent reports none.
  StringMap volume_options = {};
  int64_t mtu = 0;  // Of its route to other hosts; 0 until it is known.
  // The settings of the overlay network, which must be equal on all hosts. An older agent reports
  // neither, and uses the default port.
  int64_t vxlan_port = 0;
  std::string range = {};
  // The numbers of the subnets that overlap with the host's other networks. No host claims them.
  std::vector<int64_t> occupied_subnets = {};
  // When the agent began to report to this store: after its start, or after a restore.
  Millis reporting_since = 0;
  // The hosts that this one knew before a restore, and that the restored store does not know yet.
  std::vector<std::string> unregistered_hosts = {};
  HostConditions conditions = {};
  // An address on the host's container bridge that responds to pings. Empty if there is none.
  std::string probe_address = {};
  // By name: the features that need a program or a module of the host. An older agent lists none.
  std::map<std::string, Condition> features = {};
  Origin origin = {};

  // Whether either list has the name.
  bool HasVolume(const std::string& name) const;
  friend bool operator==(const HostInfo&, const HostInfo&) = default;
};

struct Taint {
  std::string key = {};
  std::string value = {};
  Origin origin = {};
  friend bool operator==(const Taint&, const Taint&) = default;
};

enum class Availability {
  kActive,
  kCordoned,  // The host gets no new containers.
  kDrained,   // In addition, its containers move to other hosts.
};

// settings/HOST, written by operators.
struct HostSettings {
  std::map<std::string, std::string> labels = {};
  std::vector<Taint> taints = {};
  Availability availability = Availability::kActive;
  Origin origin = {};
  friend bool operator==(const HostSettings&, const HostSettings&) = default;
};

std::string ToJson(const HostInfo& info);
std::string ToJson(const HostSettings& settings);
absl::StatusOr<HostInfo> ReadHostInfo(std::string_view json);
absl::StatusOr<HostSettings> ReadHostSettings(std::string_view json);

}  // namespace keelson::model
