// What `up`, `ps` and `doctor` say about routes, jobs and webhooks.
#pragma once

#include <iosfwd>
#include <vector>

#include "cluster/model/route_health.h"
#include "kvctl/apps/session.h"
#include "kvctl/members/doctor.h"

namespace keelson::kvctl {

// One line for each. Returns whether all of them serve.
bool PrintRoutes(const std::vector<model::RouteState>& states, std::ostream& out);
std::string RoutesJson(const std::vector<model::RouteState>& states);

// The routes and the jobs of the application, on stderr.
void PrintRoutesAndJobs(const Session& session, const model::AppId& app);

void AddEdgeFindings(const control::Context& context, std::vector<Finding>* findings);

// "2026-01-31 03:00:00 UTC", in this computer's time zone.
std::string MomentText(model::Millis time);

// Prints the message, or reports the error.
ExitCode ShowOutcome(Invocation& invocation, const absl::Status& status,
                     const std::string& message);

}  // namespace keelson::kvctl
