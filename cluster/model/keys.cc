#include "cluster/model/keys.h"

#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/view.h"

namespace keelson::model {
namespace {

namespace keys = cluster_keys;
using KeyParts = std::vector<std::string>;

// The parts of `key` after `prefix`. The result is empty if the key has another prefix.
KeyParts PartsOf(std::string_view key, std::string_view prefix) {
  if (!key.starts_with(prefix)) return {};
  return absl::StrSplit(ToAbsl(key.substr(prefix.size())), '/');
}

std::optional<RecordKey> WithNumber(RecordKey key, const std::string& number) {
  return absl::SimpleAtoi(number, &key.number) ? std::optional(key) : std::nullopt;
}

RecordKey TaskKey(RecordKind kind, const std::string& host, const std::string& id) {
  return {.kind = kind, .host = host, .allocation = AllocationId(id)};
}

std::optional<RecordKey> ParseHostKey(const KeyParts& parts) {
  if (parts.size() == 3 && parts[1] == "states") {
    return TaskKey(RecordKind::kTaskStatus, parts[0], parts[2]);
  }
  if (parts.size() != 2) return std::nullopt;
  if (parts[1] == "info") return RecordKey{.kind = RecordKind::kHostInfo, .host = parts[0]};
  if (parts[1] == "live") return RecordKey{.kind = RecordKind::kHostLive, .host = parts[0]};
  return std::nullopt;
}

std::optional<RecordKey> ParseAppKey(const KeyParts& parts) {
  const AppId app(parts[0]);
  if (parts.size() == 2 && parts[1] == "wanted") {
    return RecordKey{.kind = RecordKind::kDesiredState, .app = app};
  }
  if (parts.size() == 2 && parts[1] == "status") {
    return RecordKey{.kind = RecordKind::kRolloutStatus, .app = app};
  }
  if (parts.size() != 3) return std::nullopt;
  if (parts[1] == "runs") return RecordKey{.kind = RecordKind::kJob, .app = app, .name = parts[2]};
  if (parts[1] != "releases") return std::nullopt;
  return WithNumber({.kind = RecordKind::kRelease, .app = app}, parts[2]);
}

// The name of a volume or a port may contain slashes.
std::optional<RecordKey> ParseResourceKey(std::string_view key) {
  for (const auto& [prefix, kind] :
       {std::pair(std::string_view(keys::kVolumes), RecordKind::kVolume),
        std::pair(std::string_view(keys::kPorts), RecordKind::kPort)}) {
    if (!key.starts_with(prefix)) continue;
    return RecordKey{.kind = kind, .name = std::string(key.substr(prefix.size()))};
  }
  return std::nullopt;
}

}  // namespace

std::string HostPrefix(const std::string& host) { return absl::StrCat(keys::kHosts, host, "/"); }
std::string InfoKey(const std::string& host) { return HostPrefix(host) + "info"; }
std::string LiveKey(const std::string& host) { return HostPrefix(host) + "live"; }
std::string TaskStatusPrefix(const std::string& host) { return HostPrefix(host) + "states/"; }
std::string TaskStatusKey(const TaskId& task) {
  return TaskStatusPrefix(task.host) + task.allocation.str();
}
std::string SettingsKey(const std::string& host) { return keys::kSettings + host; }
std::string SubnetKey(int64_t number) { return absl::StrCat(keys::kSubnets, number); }

std::string AllocationsPrefix(const std::string& host) {
  return absl::StrCat(keys::kAllocations, host, "/");
}
std::string AllocationKey(const TaskId& task) {
  return absl::StrCat(keys::kAllocations, task.host, "/", task.allocation.str());
}
std::string EndpointKey(const TaskId& task) {
  return absl::StrCat(keys::kPlaces, task.host, "/", task.allocation.str());
}
std::string VolumeKey(const std::string& name) { return keys::kVolumes + name; }
std::string PortKey(const ClusterPort& port) { return keys::kPorts + port.ToString(); }
std::string ServiceAddressKey(int64_t number) { return absl::StrCat(keys::kAddresses, number); }
std::string ExclusiveKey(const SlotId& slot) { return keys::kExclusive + slot.ToString(); }

std::string AppPrefix(const AppId& app) { return absl::StrCat(keys::kApps, app.str(), "/"); }
std::string DesiredStateKey(const AppId& app) { return AppPrefix(app) + "wanted"; }
std::string RolloutStatusKey(const AppId& app) { return AppPrefix(app) + "status"; }
std::string ReleaseKey(const AppId& app, int64_t release) {
  return absl::StrCat(AppPrefix(app), "releases/", release);
}
std::string JobKey(const ServiceId& job) {
  return absl::StrCat(AppPrefix(job.app), "runs/", job.name);
}
std::string ExecKey(const AppId& app) { return keys::kExec + app.str(); }

std::string FilePrefix(const std::string& digest) {
  return absl::StrCat(keys::kFiles, digest, "/");
}
std::string FileUsedKey(const std::string& digest) { return FilePrefix(digest) + "used"; }
std::string FilePartKey(const std::string& digest, int64_t part) {
  return absl::StrCat(FilePrefix(digest), part);
}

std::optional<RecordKey> ParseKey(std::string_view key) {
  if (key == keys::kScheduler) return RecordKey{.kind = RecordKind::kScheduler};
  if (const KeyParts parts = PartsOf(key, keys::kHosts); !parts.empty()) return ParseHostKey(parts);
  if (const KeyParts parts = PartsOf(key, keys::kApps); !parts.empty()) return ParseAppKey(parts);
  if (const KeyParts parts = PartsOf(key, keys::kAllocations); parts.size() == 2) {
    return TaskKey(RecordKind::kAllocation, parts[0], parts[1]);
  }
  if (const KeyParts parts = PartsOf(key, keys::kPlaces); parts.size() == 2) {
    return TaskKey(RecordKind::kEndpoint, parts[0], parts[1]);
  }
  if (const KeyParts parts = PartsOf(key, keys::kSettings); parts.size() == 1) {
    return RecordKey{.kind = RecordKind::kHostSettings, .host = parts[0]};
  }
  if (const KeyParts parts = PartsOf(key, keys::kSubnets); parts.size() == 1) {
    return WithNumber({.kind = RecordKind::kSubnet}, parts[0]);
  }
  if (const KeyParts parts = PartsOf(key, keys::kFiles); parts.size() == 2) {
    if (parts[1] == "used") return RecordKey{.kind = RecordKind::kFileUsed, .name = parts[0]};
    return WithNumber({.kind = RecordKind::kFilePart, .name = parts[0]}, parts[1]);
  }
  if (const KeyParts parts = PartsOf(key, keys::kRevoked); !parts.empty()) {
    return RecordKey{.kind = RecordKind::kRevokedKey, .name = parts[0]};
  }
  if (const KeyParts parts = PartsOf(key, keys::kAddresses); parts.size() == 1) {
    return WithNumber({.kind = RecordKind::kAddress}, parts[0]);
  }
  return ParseResourceKey(key);
}

}  // namespace keelson::model
