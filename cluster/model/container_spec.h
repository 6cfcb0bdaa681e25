// Groups of a service's settings that the agent passes on to the engine. Fields have the names of
// their compose keys, and an empty string means that the key is not set.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "cluster/model/origin.h"

namespace keelson::model {

using StringList = std::vector<std::string>;
using StringMap = std::map<std::string, std::string>;

// A command that runs in the container: post_start or pre_stop.
struct Hook {
  StringList command = {};
  std::string user = {};
  bool privileged = false;
  std::string working_dir = {};
  StringMap environment = {};
  Origin origin = {};
  friend bool operator==(const Hook&, const Hook&) = default;
};
void Describe(Fields<Hook>& field);

// A container that runs to its end before the service's container first starts.
struct InitContainer {
  std::string image = {};  // If empty, the service's.
  Hook process = {};
  bool per_replica = false;  // Otherwise it runs only before the first replica.
  Origin origin = {};
  friend bool operator==(const InitContainer&, const InitContainer&) = default;
};
void Describe(Fields<InitContainer>& field);

// The value of `restart`: "on-failure:3".
struct Restart {
  enum class Mode { kNo, kAlways, kUnlessStopped, kOnFailure };
  Mode mode = Mode::kNo;
  int64_t max_retries = 0;  // As in Docker, 0 sets no limit.

  std::string_view mode_name() const;
  std::string ToString() const;
  static std::optional<Restart> Parse(std::string_view text);
  friend bool operator==(const Restart&, const Restart&) = default;
};

// The container's main process.
struct ProcessSpec {
  std::optional<StringList> command = {};
  std::optional<StringList> entrypoint = {};
  StringMap environment = {};
  StringList unset_environment = {};  // Variables of the image that the container does not get.
  std::string user = {};
  std::string working_dir = {};
  bool tty = false;
  bool stdin_open = false;
  bool stdin_once = false;
  std::optional<bool> init = {};
  std::string stop_signal = {};
  absl::Duration stop_grace_period = {};
  friend bool operator==(const ProcessSpec&, const ProcessSpec&) = default;
};
void Describe(Fields<ProcessSpec>& field);

struct HealthcheckSpec {
  std::optional<StringList> test = {};
  std::optional<absl::Duration> interval = {};
  std::optional<absl::Duration> timeout = {};
  std::optional<int64_t> retries = {};
  std::optional<absl::Duration> start_period = {};
  std::optional<absl::Duration> start_interval = {};
  bool disable = false;
  Origin origin = {};
  friend bool operator==(const HealthcheckSpec&, const HealthcheckSpec&) = default;
};
void Describe(Fields<HealthcheckSpec>& field);

struct LoggingSpec {
  std::string driver = {};
  std::optional<StringMap> options = {};
  Origin origin = {};
  friend bool operator==(const LoggingSpec&, const LoggingSpec&) = default;
};
void Describe(Fields<LoggingSpec>& field);

// The value of `network_mode`, `pid` or `ipc`.
struct NamespaceMode {
  enum class Kind {
    kDefault,
    kHost,
    kService,  // The namespace of the service `name`.
    kOther,    // `name` is a mode that the engine knows: "none", "bridge", "container:ID".
  };
  Kind kind = Kind::kDefault;
  std::string name = {};

  std::string ToString() const;
  static std::optional<NamespaceMode> Parse(std::string_view text);
  friend bool operator==(const NamespaceMode&, const NamespaceMode&) = default;
};

struct Device {
  std::string source = {};
  std::optional<std::string> target = {};
  std::string permissions = "rwm";
  Origin origin = {};
  friend bool operator==(const Device&, const Device&) = default;
};

// What the container may do, and which namespaces it shares.
struct SecuritySpec {
  StringList cap_add = {};
  StringList cap_drop = {};
  StringList security_opt = {};
  StringList group_add = {};
  bool privileged = false;
  bool read_only = false;
  std::vector<Device> devices = {};
  StringList device_cgroup_rules = {};
  StringMap sysctls = {};
  NamespaceMode pid = {};
  NamespaceMode ipc = {};
  std::string uts = {};
  std::string userns_mode = {};
  std::string cgroup = {};
  std::string cgroup_parent = {};
  std::string runtime = {};
  friend bool operator==(const SecuritySpec&, const SecuritySpec&) = default;
};
void Describe(Fields<SecuritySpec>& field);

struct Ulimit {
  int64_t soft = 0;
  int64_t hard = 0;
  Origin origin = {};
  friend bool operator==(const Ulimit&, const Ulimit&) = default;
};
void Describe(Fields<Ulimit>& field);

// A device with its `weight` or its `rate`.
struct BlockDevice {
  std::string path = {};
  int64_t weight = 0;
  int64_t rate = 0;
  Origin origin = {};
  friend bool operator==(const BlockDevice&, const BlockDevice&) = default;
};

struct BlockIoSpec {
  int64_t weight = 0;
  std::vector<BlockDevice> weight_device = {};
  std::vector<BlockDevice> device_read_bps = {};
  std::vector<BlockDevice> device_write_bps = {};
  std::vector<BlockDevice> device_read_iops = {};
  std::vector<BlockDevice> device_write_iops = {};
  Origin origin = {};
  friend bool operator==(const BlockIoSpec&, const BlockIoSpec&) = default;
};

// Limits that stand beside `image`. Those below `deploy.resources` take precedence.
struct LimitSpec {
  std::optional<double> cpus = {};
  std::optional<int64_t> cpu_period = {};
  std::optional<int64_t> cpu_quota = {};
  std::optional<int64_t> cpu_shares = {};
  std::string cpuset = {};
  std::optional<int64_t> mem_limit = {};
  std::optional<int64_t> mem_reservation = {};
  std::optional<int64_t> mem_swappiness = {};
  std::optional<int64_t> memswap_limit = {};
  std::optional<bool> oom_kill_disable = {};
  std::optional<int64_t> oom_score_adj = {};
  std::optional<int64_t> pids_limit = {};
  std::optional<int64_t> shm_size = {};
  std::map<std::string, Ulimit> ulimits = {};
  BlockIoSpec blkio_config = {};
  friend bool operator==(const LimitSpec&, const LimitSpec&) = default;
};
void Describe(Fields<LimitSpec>& field);

// The addresses of one name in `extra_hosts`. They are stored joined by commas.
struct AddressList {
  StringList addresses = {};

  std::string ToString() const;
  static std::optional<AddressList> Parse(std::string_view text);
  friend bool operator==(const AddressList&, const AddressList&) = default;
};

// How the container resolves names.
struct ResolverSpec {
  StringList dns = {};
  StringList dns_opt = {};
  StringList dns_search = {};
  std::map<std::string, AddressList> extra_hosts = {};
  friend bool operator==(const ResolverSpec&, const ResolverSpec&) = default;
};
void Describe(Fields<ResolverSpec>& field);

// A service's membership in one network.
struct NetworkAttachment {
  StringList aliases = {};
  std::string ipv4_address = {};
  std::string mac_address = {};
  std::string interface_name = {};
  int64_t gw_priority = 0;  // Orders the networks in which a name is looked up, highest first.
  Origin origin = {};
  friend bool operator==(const NetworkAttachment&, const NetworkAttachment&) = default;
};
void Describe(Fields<NetworkAttachment>& field);

}  // namespace keelson::model
