// The records of an application. Users write the desired state, releases and jobs; the scheduler
// writes the rollout status.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/model/application.h"
#include "cluster/model/ids.h"

namespace keelson::model {

// A slot within one application: "web/1".
struct Replica {
  std::string service = {};
  int64_t number = 0;

  std::string ToString() const;
  static std::optional<Replica> Parse(std::string_view text);
  friend auto operator<=>(const Replica&, const Replica&) = default;
};

// A request to move a replica once.
struct MoveRequest {
  std::string to = {};   // A host.
  int64_t revision = 0;  // The store's revision at the request. A younger allocation has moved.
  Origin origin = {};
  friend bool operator==(const MoveRequest&, const MoveRequest&) = default;
};

// apps/APP/wanted
struct DesiredState {
  int64_t release = 0;
  bool stopped = false;
  std::vector<std::string> stopped_services = {};
  std::map<std::string, int64_t> scale = {};  // By service. It overrides the compose file.
  // Volumes that may start empty once, if their valid copy cannot be used.
  std::vector<std::string> new_volumes = {};
  Millis new_volumes_at = 0;  // Distinguishes a repeated request. Release 8a4b631 does not set it.
  bool paused = false;        // The rollout replaces no running container.
  int64_t attempt = 0;        // Increases when the release is to be tried again.
  // By service. Increases when its containers are to be recreated without a change.
  std::map<std::string, int64_t> renewed = {};
  std::map<Replica, MoveRequest> moves = {};
  // In seconds. Overrides the grace period of the containers that the latest request stops.
  std::optional<int64_t> stop_timeout = {};
  std::optional<int64_t> no_rollback_of = {};  // This release stays even if it fails.
  std::optional<int64_t> copies = {};          // Of its volumes. If absent, they stay as they are.
  std::optional<int64_t> mirror_bytes = {};    // The size of each of its mirrors.
  // The stopped services that get containers nevertheless, each with its `renewed` at the request.
  // A removal of the containers increases `renewed`, and so ends the request.
  std::map<std::string, int64_t> created = {};
  Origin origin = {};

  bool IsStopped(const std::string& service) const;
  friend bool operator==(const DesiredState&, const DesiredState&) = default;
};

// apps/APP/releases/N
struct Release {
  int64_t number = 0;
  Millis at = 0;
  std::string by = {};
  ApplicationSpec application = {};
  // The git commit of the project, with "-dirty" appended if tracked files differed from it.
  std::optional<std::string> commit = {};
  Origin origin = {};
};

// apps/APP/runs/NAME: a container that runs once beside the application. Its allocation has NAME as
// its service, and is removed when the key goes.
struct Job {
  Shared<ServiceSpec> spec = {};
  NetworkSpecs networks = {};
  VolumeSpecs volumes = {};
  bool auto_remove = false;  // The scheduler deletes the job when its container has exited.
  Origin origin = {};
};

// The reason why one slot does not run yet.
struct Waiting {
  std::string service = {};
  int64_t slot = SlotId::kGlobal;
  std::string reason = {};
  bool unplaced = false;  // No host can take it. An older scheduler does not set this.
  Origin origin = {};
  friend bool operator==(const Waiting&, const Waiting&) = default;
};

// apps/APP/status
struct RolloutStatus {
  enum class Step {
    kRolling,      // The rollout of `release` is under way.
    kReady,        // All of it runs.
    kFailed,       // It failed, and no earlier release was ready.
    kRollingBack,  // It failed, and `good` is being restored. Stored as "undoing".
    kRolledBack,   // `good` runs again. Stored as "undone".
    kPaused,
    kStopped,
  };
  Step step = Step::kRolling;
  int64_t release = 0;
  // The last release that was ready, or the one that a rollback has made of it and of `kept`.
  std::optional<int64_t> good = {};
  // The stored releases before `good` that failed, or were replaced before they became ready.
  std::set<int64_t> never_ready = {};
  int64_t attempt = 0;
  std::string message = {};
  std::vector<Waiting> waiting = {};
  Millis since = 0;        // The start of this step.
  std::string stuck = {};  // During a rollback: why `good` fails, too.
  // By service: the hosts that refused a container of it. Cleared once all containers run. A host
  // that is broken is left out, so that it is tried again once it works.
  std::map<std::string, std::set<std::string>> refused = {};
  // For each of the desired state's `new_volumes`: the generation that may be given up, or kSpent.
  static constexpr int64_t kSpent = -1;
  std::map<std::string, int64_t> new_volumes = {};
  Millis new_volumes_at = 0;  // Of the request that `new_volumes` belongs to.
  // By service: the release from which a rollback would take it, if that is not `good`.
  std::map<std::string, int64_t> fallback = {};
  // By service: the release on which the present rollback has left it.
  std::map<std::string, int64_t> kept = {};
  std::set<std::string> one_offs = {};  // Services of `good` that had completed before the rollout.
  std::map<std::string, int64_t> renewed = {};  // DesiredState::renewed while `good` ran.
  // The failure of each service that the rollout has not changed, and so has not awaited.
  std::map<std::string, std::string> failing = {};
  Origin origin = {};

  // The release has been ready, but a later `start`, `restart` or `scale` has failed. The stored
  // step is kFailed, which ends the waits of every version.
  bool is_degraded() const { return step == Step::kFailed && good == release; }
  friend bool operator==(const RolloutStatus&, const RolloutStatus&) = default;
};
// The stored name, which `-o json` prints.
const char* StepName(RolloutStatus::Step step);

std::string ToJson(const DesiredState& desired);
std::string ToJson(const Release& release);
std::string ToJson(const Job& job);
std::string ToJson(const RolloutStatus& status);
absl::StatusOr<DesiredState> ReadDesiredState(std::string_view json);
absl::StatusOr<Release> ReadRelease(std::string_view json);
absl::StatusOr<Job> ReadJob(std::string_view json);
absl::StatusOr<RolloutStatus> ReadRolloutStatus(std::string_view json);

}  // namespace keelson::model
