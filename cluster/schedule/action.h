// What controllers return: typed changes of the store, each with its cause.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "cluster/model/cluster_view.h"

namespace keelson::schedule {

// Writes the allocation and its endpoint.
struct PutAllocation {
  model::Allocation allocation = {};
  friend bool operator==(const PutAllocation&, const PutAllocation&) = default;
};
// Deletes both.
struct DeleteAllocation {
  model::TaskId task = {};
  friend bool operator==(const DeleteAllocation&, const DeleteAllocation&) = default;
};
// Writes only the endpoint of the allocation.
struct PutEndpoint {
  model::Allocation allocation = {};
  friend bool operator==(const PutEndpoint&, const PutEndpoint&) = default;
};
struct DeleteEndpoint {
  model::TaskId task = {};
  friend bool operator==(const DeleteEndpoint&, const DeleteEndpoint&) = default;
};
struct PutRolloutStatus {
  model::AppId app = {};
  model::RolloutStatus status = {};
  friend bool operator==(const PutRolloutStatus&, const PutRolloutStatus&) = default;
};
struct DeleteRolloutStatus {
  model::AppId app = {};
  friend bool operator==(const DeleteRolloutStatus&, const DeleteRolloutStatus&) = default;
};
struct DeleteRelease {
  model::AppId app = {};
  int64_t number = 0;
  friend bool operator==(const DeleteRelease&, const DeleteRelease&) = default;
};
struct DeleteJob {
  model::ServiceId job = {};
  friend bool operator==(const DeleteJob&, const DeleteJob&) = default;
};
struct PutVolume {
  std::string name = {};
  model::Volume volume = {};
  friend bool operator==(const PutVolume&, const PutVolume&) = default;
};
// Deletes the record, not the data.
struct DeleteVolume {
  std::string name = {};
  friend bool operator==(const DeleteVolume&, const DeleteVolume&) = default;
};
struct PutPort {
  model::ClusterPort port = {};
  model::PortClaim claim = {};
  friend bool operator==(const PutPort&, const PutPort&) = default;
};
struct DeletePort {
  model::ClusterPort port = {};
  friend bool operator==(const DeletePort&, const DeletePort&) = default;
};
struct PutServiceAddress {
  model::AddressNumber number = 0;
  model::ServiceAddress address = {};
  friend bool operator==(const PutServiceAddress&, const PutServiceAddress&) = default;
};
struct DeleteServiceAddress {
  model::AddressNumber number = 0;
  friend bool operator==(const DeleteServiceAddress&, const DeleteServiceAddress&) = default;
};

struct Write {
  std::string key = {};
  std::optional<std::string> value = {};  // Absent for a deletion.
  friend bool operator==(const Write&, const Write&) = default;
};
// Writes records that others write as well. It has no effect if a key of `unchanged` has changed.
struct Transaction {
  std::map<std::string, int64_t> unchanged = {};  // With ClusterView::RevisionOf each key.
  std::vector<Write> writes = {};                 // At least one.
  friend bool operator==(const Transaction&, const Transaction&) = default;
};

enum class Cause {
  kEmptySlot,
  kSpecChanged,
  kHostLost,
  kHostDrained,
  kHostBroken,
  kHostRefused,
  kTaskFailed,
  kMoved,
  kReplaced,  // Another container of the slot is ready.
  kScaledDown,
  kServiceRemoved,
  kAppRemoved,
  kStopRequested,
  kStartRequested,
  kPreempted,
  kAdopted,
  kJobSubmitted,
  kRolloutProgress,
  kVolumeAbandoned,  // The valid copy of its data is on another host now.
  kVolumeReported,
  kVolumeMoves,
  kMirrorChanged,
  kPortChanged,
  kAddressChanged,
  kClaimChanged,
  kRetention,
  kRecordOutdated,
};
const char* CauseName(Cause cause);

struct Action {
  std::variant<PutAllocation, DeleteAllocation, PutEndpoint, DeleteEndpoint, PutRolloutStatus,
               DeleteRolloutStatus, DeleteRelease, DeleteJob, PutVolume, DeleteVolume, PutPort,
               DeletePort, PutServiceAddress, DeleteServiceAddress, Write, Transaction>
      change;
  Cause cause;
  friend bool operator==(const Action&, const Action&) = default;
};

struct Decision {
  std::vector<Action> actions = {};
  // The time at which the result may differ although no record has changed.
  std::optional<model::Millis> run_again_at = {};

  void RunAgainAt(model::Millis time);
  void Append(Decision other);
};

// The key of the record that the action changes. One transaction may change a key only once.
std::string KeyOf(const Action& action);

// A Transaction may have more.
inline constexpr size_t kMaxWritesOfAction = 2;

// The operations that carry out the action. They belong in one transaction.
std::vector<Write> WritesOf(const Action& action);

// Applies an action that was committed at `revision`, ahead of the watch.
void ApplyAction(Action action, int64_t revision, model::ClusterView* view);

}  // namespace keelson::schedule
