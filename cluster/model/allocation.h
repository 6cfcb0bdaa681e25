// The scheduler's decision that one container runs on one host.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "cluster/model/application.h"
#include "cluster/model/ids.h"
#include "cluster/model/service_address.h"

namespace keelson::model {

// Marks a container that the store did not know after it was restored or reset. The container keeps
// running until the desired state of its application differs from the one at the adoption.
struct Adoption {
  enum class Kind {
    kWithoutDesiredState,  // The store had no desired state for the application.
    kAtDesiredState,       // It had the one with `release` and `attempt`.
    kSettled,              // The desired state has changed since.
  };
  Kind kind = Kind::kWithoutDesiredState;
  int64_t release = 0;
  int64_t attempt = 0;

  std::string ToString() const;
  static std::optional<Adoption> Parse(std::string_view text);
  friend bool operator==(const Adoption&, const Adoption&) = default;
};

// The scheduler's permission to begin a generation of a volume.
struct NewVolume {
  int64_t generation = 0;
  int64_t replaces = 0;  // The newest generation that the scheduler knew of; 0 if none.
  Origin origin = {};

  // Whether it is still to be used, given the newest generation that a host has reported. It is
  // void if that is one of which the scheduler did not know, as can happen after a restore.
  bool IsPendingAfter(int64_t reported) const { return reported <= replaces; }
  friend bool operator==(const NewVolume&, const NewVolume&) = default;
};
void Describe(Fields<NewVolume>& field);

// The document hash of every job's allocation.
inline constexpr char kJobHash[] = "run";

// allocations/HOST/ID, written by the scheduler. The agent removes the container when the key goes.
struct Allocation {
  AllocationId id = {};   // From the key.
  std::string host = {};  // From the key.
  SlotId slot = {};
  int64_t release = 0;
  // See spec_hash.h. Allocations that 8a4b631 wrote have only the document hash, stored as "hash".
  std::string document_hash = {};
  std::optional<std::string> container_hash = {};
  bool stopped = false;                      // The container is kept, but does not run.
  std::optional<int64_t> stop_timeout = {};  // In seconds; overrides the grace period.
  Millis since = 0;
  Millis restarted = 0;     // When a user last started the stopped container; 0 if never.
  std::string reason = {};  // Why the scheduler chose this host.
  // If set, `spec` holds only the public part. The agent has the whole spec in its local state.
  std::optional<Adoption> adopted = {};
  Shared<ServiceSpec> spec = {};
  NetworkSpecs networks = {};  // Those that the service uses.
  VolumeSpecs volumes = {};
  // The volumes that may start empty for this container.
  std::map<std::string, NewVolume> new_volumes = {};
  // The agent creates a missing host path. Otherwise it refuses, so that another host is tried.
  bool create_host_paths = false;
  // A copy of the number of the service's address. It is used only if the store loses the record.
  std::optional<AddressNumber> service_address = {};
  bool mirrored = false;        // The volumes that this container begins get a second copy.
  bool create_stopped = false;  // The agent creates the container although it is `stopped`.
  Origin origin = {};

  const AppId& app() const { return slot.app(); }
  const std::string& service() const { return slot.service.name; }
  bool is_job() const { return document_hash == kJobHash; }
  TaskId task() const { return {host, id}; }
  friend bool operator==(const Allocation&, const Allocation&) = default;
};
// Leaves out `id` and `host`.
void Describe(Fields<Allocation>& field);

std::string ToJson(const Allocation& allocation);
absl::StatusOr<Allocation> ReadAllocation(std::string_view json, const TaskId& task);

}  // namespace keelson::model
