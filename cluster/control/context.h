// The store, the clock and the other dependencies that every use case is given.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "client/keelson/client.h"
#include "cluster/control/progress.h"
#include "cluster/control/seams.h"

namespace keelson::control {

// What happens to the data of a volume that is removed.
enum class Disposal {
  kTrash,  // Data that the trash cannot keep is deleted, with a notice.
  kTrashOrRefuse,
  kPurge,
};

class ContainerAgents;

class DataAccess;
class RangeCache;
class TrashAccess;
struct ClusterSnapshot;

// A context, and everything it points to, must outlive the futures of the use cases that were
// started with it.
struct Context {
  const client::Client& client;
  std::function<model::Millis()> now;  // the wall clock
  std::function<uint32_t()> random;    // for the ids of jobs
  // The agents, or the reason why this user cannot talk to them. A deployment without agents does
  // not pin its images and does not look for containers of Docker Compose.
  absl::StatusOr<Agents*> agents;
  // Required, together with `agents`, to inspect, signal and measure containers.
  ContainerAgents* containers = nullptr;
  // Required for secrets and for the removal of a host.
  Authority* authority = nullptr;
  // Required for packages that have builds or files on disk.
  Workstation* workstation = nullptr;
  // Required for packages that have data beside the compose file, and for the creation of volumes.
  DataAccess* data = nullptr;
  // Required, together with `agents`, to list, undelete and purge deleted volumes.
  TrashAccess* trash = nullptr;
  // Recorded as the author of a release; empty for an anonymous user.
  std::string user = {};
  // Optional. One use case never calls it concurrently, but may call it from any thread.
  std::function<void(const Progress&)> on_progress = {};
  // If set, ClusterReader returns this state instead of reading the store. Changes and waits must
  // not use such a context.
  std::shared_ptr<const ClusterSnapshot> snapshot = {};
  // Optional. It serves the reads of one application's view, which a command repeats.
  std::shared_ptr<RangeCache> cache = {};

  Future<Done> Sleep(absl::Duration delay) const { return client::EventLoop(client).Sleep(delay); }

  void Report(const Progress& progress) const {
    if (on_progress) on_progress(progress);
  }
};

// Returns a callback that reports its text as BuildOutput.
inline OutputCallback ReportBuildOutput(const Context& context) {
  return [&context](std::string_view text) { context.Report(BuildOutput{std::string(text)}); };
}

// Marks `status` as a failure that certainly had no effect (client/keelson/outcome.h).
inline absl::Status Refused(absl::Status status) {
  return client::WithOutcome(std::move(status), client::Outcome::kFailed);
}

}  // namespace keelson::control
