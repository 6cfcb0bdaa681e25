// Finds the application and the services that a command line concerns, and runs a verb on them.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/compose/project.h"
#include "cluster/control/apps/service_changes.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {

struct Target {
  model::AppId app = {};
  std::vector<std::string> named = {};           // on the command line
  std::optional<compose::Project> project = {};  // absent if -p alone names the application
  std::optional<model::ApplicationSpec> deployed = {};
  // The named services. Without names: all that are deployed, or, as in Docker Compose, those that
  // the project enables.
  control::ServiceSelection selection = {};

  std::vector<std::string> services() const {
    return {selection.services.begin(), selection.services.end()};
  }
};

// InvalidArgument if the project cannot be loaded or lacks a named service. Under kvctl's own
// rules, an application that the cluster does not know is NotFound unless `may_be_absent`.
absl::StatusOr<Target> FindTarget(const Session& session, std::vector<std::string> named,
                                  bool may_be_absent = false);

// Returns --timeout, in seconds.
absl::StatusOr<std::optional<int64_t>> StopTimeoutOf(const ParsedFlags& flags);

// Returns the services of `deployed` that the project does not have, whatever its profiles are.
control::ServiceNames OrphansOf(const compose::Project& project,
                                const model::ApplicationSpec& deployed);

// Returns the named volumes that the project's enabled services mount, and all external ones.
// Unlike compose::Pack, it needs no other file, and sets only `external`.
model::VolumeSpecs VolumesOfFile(const compose::Project& project);

// Whether --remove-orphans, or else COMPOSE_REMOVE_ORPHANS, asks for their removal.
bool RemovesOrphans(const Invocation& invocation, const compose::Project& project);

// Returns the orphans that a deployment of `project` is to remove, and warns of the others. For
// `kvctl compose`, it also removes the jobs that have ended, or warns of them.
absl::StatusOr<control::ServiceNames> OrphansToRemove(const Session& session,
                                                      const compose::Project& project);

// Names the lost hosts on which containers of the selected services may still run.
absl::Status WarnOfUnconfirmedStops(const Session& session, const Target& target);

// Returns the status of a wait that Ctrl-C has ended.
absl::Status Interrupted();

// Waits for `future`, and cancels it on Ctrl-C.
template <typename T>
absl::StatusOr<T> Await(Session& session, client::Future<T> future) {
  auto result = session.WaitInterruptibly(std::move(future));
  if (!result) return Interrupted();
  return *std::move(result);
}

// Reports an error, and returns the exit code. InvalidArgument is a mistake in the command line.
ExitCode Conclude(const Session& session, const absl::StatusOr<int>& code);

// Makes a command's function of a verb, which returns its exit code or an error.
template <absl::StatusOr<int> (*kVerb)(Session&)>
ExitCode RunVerb(Invocation& invocation) {
  Session session(invocation);
  return Conclude(session, kVerb(session));
}

// Returns the exit code 0, or the error.
inline absl::StatusOr<int> CodeOf(const absl::Status& status) {
  if (!status.ok()) return status;
  return 0;
}

}  // namespace keelson::kvctl
