// What `up` and `ps` say about routes and jobs.
#pragma once

#include <iosfwd>
#include <vector>

#include "cluster/model/route_health.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {

// The service with its port, or the URL of a redirect.
std::string DestinationText(const model::Route& route);

// One line for each. Returns whether all of them serve.
bool PrintRoutes(const std::vector<model::RouteState>& states, std::ostream& out);
std::string RoutesJson(const std::vector<model::RouteState>& states);

// The routes and the jobs of the application, on stderr.
void PrintRoutesAndJobs(const Session& session, const model::AppId& app);

// "2026-01-31 03:00:00 UTC", in this computer's time zone.
std::string MomentText(model::Millis time);

// Prints the message, or reports the error.
ExitCode ShowOutcome(Invocation& invocation, const absl::Status& status,
                     const std::string& message);

}  // namespace keelson::kvctl
