// Runs a program once, in a container of its own that is made like those of a service.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/control/containers/tasks.h"

namespace keelson::control {

struct JobRequest {
  enum class Mode {
    kDetached,  // the container stays until RemoveJob
    kAttached,  // the container reads the caller's input, and goes when the caller does
    kTerminal,  // as kAttached, with a terminal
  };
  ServiceId service = {};
  Mode mode = Mode::kDetached;
  // These override the service's settings.
  std::vector<std::string> command = {};
  std::optional<std::vector<std::string>> entrypoint = {};
  std::optional<std::string> user = {};
  std::optional<std::string> working_dir = {};
  std::vector<std::pair<std::string, std::string>> environment = {};
  model::StringMap labels = {};
  std::vector<std::string> cap_add = {};
  std::vector<std::string> cap_drop = {};
  std::string container_name = {};
  bool publish_ports = false;  // on the job's own host
  bool use_aliases = false;    // the service's names lead to the job, too
  bool drop_command = false;   // of the service, if `command` is empty
  bool input = true;           // of a job that is not detached
  bool keep = false;           // a job that is not detached stays until RemoveJob, too
  bool idle_input = false;     // a detached job has an open input, to which nobody writes
  // If set, the service is taken from here instead of from the release; see PrepareJob.
  std::optional<model::ApplicationSpec> application = {};
};

struct StartedJob {
  // The record of an attached job is on this lease, which is renewed while `keeper` exists.
  struct Lease {
    int64_t id = 0;
    std::shared_ptr<client::LeaseKeeper> keeper = {};
  };
  ServiceId id = {};
  std::optional<Lease> lease = {};
};

// Stores the job. It gets the service's image, files, volumes, networks and environment, but
// by default neither its ports nor its names. NotFound if the application or the service does not
// exist.
Future<StartedJob> StartJob(const Context& context, JobRequest request);

// Waits until the job's container has started; FailedPrecondition if it cannot. Reports JobWaiting.
// Future::Cancel ends the wait with Cancelled.
Future<TaskLocation> WaitForJobStart(const Context& context, StartedJob job);

// Lets the scheduler remove a detached job when its container has exited. It is a step of its own,
// so that WaitForJobStart cannot miss a short run. A job that is already gone is no error.
Future<Done> RemoveJobAtItsExit(const Context& context, ServiceId job);

// Removes a job at once, instead of when its lease expires. REQUIRES: `job` has a lease.
Future<Done> EndAttachedJob(const Context& context, StartedJob job);

// Removes the job and its container. NotFound if there is no such job.
Future<Done> RemoveJob(const Context& context, ServiceId job);

}  // namespace keelson::control
