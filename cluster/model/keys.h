// Builds and parses the keys of the cluster's records. proto/keelson/cluster_keys.h has the table
// of prefixes with their readers and writers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/model/ids.h"
#include "cluster/model/port_claim.h"
#include "proto/keelson/cluster_keys.h"

namespace keelson::model {

std::string InfoKey(const std::string& host);
std::string LiveKey(const std::string& host);
std::string HostPrefix(const std::string& host);
std::string TaskStatusKey(const TaskId& task);
std::string TaskStatusPrefix(const std::string& host);
std::string SettingsKey(const std::string& host);
std::string SubnetKey(int64_t number);
std::string AllocationKey(const TaskId& task);
std::string AllocationsPrefix(const std::string& host);
std::string EndpointKey(const TaskId& task);
std::string VolumeKey(const std::string& name);
std::string PortKey(const ClusterPort& port);
std::string ServiceAddressKey(int64_t number);
// Holds the name of the host that may run the container of an exclusive service.
std::string ExclusiveKey(const SlotId& slot);
std::string AppPrefix(const AppId& app);
std::string DesiredStateKey(const AppId& app);
std::string RolloutStatusKey(const AppId& app);
std::string ReleaseKey(const AppId& app, int64_t release);
std::string JobKey(const ServiceId& job);
std::string ExecKey(const AppId& app);
// Holds the time at which a deployment last relied on the file, in milliseconds since 1970.
std::string FileUsedKey(const std::string& digest);
std::string FilePartKey(const std::string& digest, int64_t part);
std::string FilePrefix(const std::string& digest);

enum class RecordKind {
  kHostInfo,       // host
  kHostLive,       // host
  kHostSettings,   // host
  kTaskStatus,     // host, allocation
  kAllocation,     // host, allocation
  kEndpoint,       // host, allocation
  kVolume,         // name
  kPort,           // name: a ClusterPort
  kAddress,        // number
  kSubnet,         // number
  kDesiredState,   // app
  kRolloutStatus,  // app
  kRelease,        // app, number
  kJob,            // app, name
  kFileUsed,       // name: the digest
  kFilePart,       // name, number
  kRevokedKey,     // name
  kScheduler,
};

// A parsed key. RecordKind lists the fields that are set.
struct RecordKey {
  RecordKind kind = RecordKind::kScheduler;
  std::string host = {};
  AllocationId allocation = {};
  AppId app = {};
  std::string name = {};
  int64_t number = 0;

  TaskId task() const { return {host, allocation}; }
};

// Returns nothing for any other key, such as one that a later version writes.
std::optional<RecordKey> ParseKey(std::string_view key);

}  // namespace keelson::model
