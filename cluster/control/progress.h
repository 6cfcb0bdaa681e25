// The events that a use case reports while it runs (Context::on_progress).
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "cluster/model/host_health.h"
#include "cluster/model/task_status.h"
#include "cluster/schedule/rebalance.h"

namespace keelson::control {

// The store holds a record that this version cannot read, so the result may be incomplete.
struct UnreadableRecord {
  absl::Status error = {};  // names the key and the field
};

// A service's image needs the user's attention.
struct ImageNotice {
  enum class Kind {
    kWarning,      // `detail` is the warning
    kWouldBuild,   // only in a plan
    kWouldUpload,  // only in a plan
  };
  Kind kind = Kind::kWarning;
  std::string service = {};
  std::string image = {};
  std::string detail = {};
};

// A key of a service has no effect on some hosts.
struct KeyIgnored {
  std::string service = {};
  std::string reason = {};
};

// The name of a service's image now refers to another image than in the current release.
struct ImageChanged {
  std::string service = {};
  std::string image = {};
  std::string from = {};
  std::string to = {};
  bool upgrades_data = false;  // The service has data, and only its tag has moved in the registry.
};

// No agent could be asked, so each host will resolve the image names itself.
struct ImagesNotPinned {
  std::string cause = {};
};

// A piece of the output of `docker build` or `docker push`.
struct BuildOutput {
  std::string text = {};
};

struct ImageBuilt {
  std::string service = {};
  std::string image = {};
  bool is_for_deployment = false;  // Otherwise the image itself is the command's result.
};

// A registry has been asked for the image, and its hosts have got it.
struct ImagePulled {
  std::string image = {};
};

// Files or images are being transferred. TransferEnded follows, also after a failure.
struct TransferProgress {
  uint64_t done = 0;
  uint64_t total = 0;  // 0 if unknown
};
struct TransferEnded {};

// A path of the project, whose data is not where or as the user may expect it.
struct DataNotice {
  // Unless stated otherwise, `detail` is the name of the volume.
  enum class Kind {
    kConflict,      // An edit is not delivered, because a container has changed the file.
    kSpared,        // The directory is empty or absent here, and keeps its files on the host.
    kMoreWithheld,  // Further notices of these two kinds are left out.
    kSeparate,      // It is a link, and has another volume than its target.
    kNested,        // Its own volume now hides what the volume `detail` has at that path.
    kNotNested,     // The service `detail` mounts its parent, and does not see its volume yet.
    kOfOtherApplication,  // Another application has data for the same path.
    kShared,              // `path` names a volume, network or the like, and `detail` its owner.
    kEdited,              // The service `detail` still has the former files at the target `path`.
    kStaysOnHost,         // Only a job writes to it. `detail` is "VOLUME:SUBPATH".
    kNoLongerData,   // No service writes to it any more, so containers get a copy of the local one.
    kUnmounted,      // `path` is the target at which a service has mounted the volume so far.
    kInPlace,        // `detail` is the directory of Docker Compose that is used instead.
    kThroughStore,   // `detail` is the reason why it cannot be sent to the agents.
    kKeepsOptions,   // The volume `path` has other options on the host `detail` than in the file.
    kStartsEmpty,    // The volume `path` is new, and a removed application has left `detail`.
    kSkipsTrash,     // The volume `path` is deleted at once, for the reason `detail`.
    kUntrackedPath,  // Only jobs of the service `detail` write to the host path `path`.
    kNotTakenOver,   // `path` is the application, and `detail` a host whose agent is too old.
  };
  Kind kind = Kind::kConflict;
  std::string path = {};
  std::string detail = {};
};

// Containers that Docker Compose runs on one host.
struct ComposeContainers {
  std::string host = {};
  std::vector<std::string> names = {};
};
struct TakenOver {
  std::vector<ComposeContainers> containers = {};
};

// A task of the awaited application has a new status.
struct TaskChanged {
  model::SlotId slot = {};
  std::string host = {};
  model::Phase phase = model::Phase::kPreparing;
  bool ready = false;
  std::string message = {};
};

// A host has a problem that may affect the awaited application.
struct HostTrouble {
  std::string host = {};
  model::HostProblem problem = {};
};

// The scheduler cannot place or start a task yet.
struct ServiceWaiting {
  model::ServiceId service = {};
  std::string reason = {};
  friend bool operator==(const ServiceWaiting&, const ServiceWaiting&) = default;
};

// One of the last log lines of a task that failed during the awaited rollout.
struct FailedTaskOutput {
  model::SlotId slot = {};
  std::string host = {};
  std::string line = {};
};

struct JobWaiting {
  std::string reason = {};
};

// The tasks that remain on a draining host, and the reasons that hold tasks back.
struct DrainProgress {
  std::vector<model::ServiceId> remaining = {};  // one entry for each task
  std::vector<ServiceWaiting> waiting = {};
  friend bool operator==(const DrainProgress&, const DrainProgress&) = default;
};

struct TaskMoved {
  schedule::Move move = {};
};

struct VolumeRemoval {
  std::string volume = {};
  std::string host = {};
  absl::Status status = {};
  bool is_in_trash = false;
};

using Progress =
    std::variant<UnreadableRecord, KeyIgnored, ImageNotice, ImageChanged, ImagesNotPinned,
                 BuildOutput, ImageBuilt, ImagePulled, TransferProgress, TransferEnded, TakenOver,
                 DataNotice, TaskChanged, HostTrouble, ServiceWaiting, FailedTaskOutput, JobWaiting,
                 DrainProgress, TaskMoved, VolumeRemoval>;

}  // namespace keelson::control
