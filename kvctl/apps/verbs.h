// The functions behind Docker Compose's verbs. Where kvctl has a command of the same name, both use
// the same function, which asks Invocation::is_compose wherever their meanings differ.
#pragma once

#include <string>

#include "cluster/control/deploy/plan.h"
#include "kvctl/apps/session.h"
#include "kvctl/compose/verbs.h"

namespace keelson::kvctl {

// Returns the command that runs `verb` on the words of ReadComposeLine.
// REQUIRES: the verb is not refused.
Command CommandOfComposeVerb(const ComposeVerb& verb);

// Returns Compose's verb with kvctl's syntax and exit codes.
Command ShortFormOf(const std::string& verb);

// Each returns the exit code, or an error; see RunVerb.
absl::StatusOr<int> Up(Session& session);
absl::StatusOr<int> Create(Session& session);
absl::StatusOr<int> ScaleFromFile(Session& session);
absl::StatusOr<int> Down(Session& session);
absl::StatusOr<int> RunJob(Session& session);
absl::StatusOr<int> Exec(Session& session);
absl::StatusOr<int> Logs(Session& session);

absl::StatusOr<int> StartContainers(Session& session);
absl::StatusOr<int> StopContainers(Session& session);
absl::StatusOr<int> RestartContainers(Session& session);
absl::StatusOr<int> KillContainers(Session& session);
absl::StatusOr<int> PauseContainers(Session& session);
absl::StatusOr<int> UnpauseContainers(Session& session);
absl::StatusOr<int> RemoveStoppedContainers(Session& session);
absl::StatusOr<int> WaitForContainers(Session& session);

absl::StatusOr<int> ListContainers(Session& session);
absl::StatusOr<int> ListProjects(Session& session);
absl::StatusOr<int> ListImages(Session& session);
absl::StatusOr<int> ListVolumes(Session& session);
absl::StatusOr<int> ListProcesses(Session& session);
absl::StatusOr<int> PrintPort(Session& session);
absl::StatusOr<int> PrintContainerStats(Session& session);
absl::StatusOr<int> PrintEngineEvents(Session& session);
absl::StatusOr<int> ExportContainer(Session& session);
absl::StatusOr<int> PushImages(Session& session);

// Prints what a deployment would do.
ExitCode ShowPlan(const Session& session, const control::DeployRequest& request);

// Removes the whole application, and waits for that. Its volumes are kept.
absl::StatusOr<int> RemoveWholeApplication(Session& session, const model::AppId& app);

// Returns --format, which is "json" if only kvctl's own -o asks for that.
std::string FormatOf(const Invocation& invocation);

}  // namespace keelson::kvctl
