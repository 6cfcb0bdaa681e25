// Waits for a rollout, and turns its result into messages and an exit code.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "cluster/control/application_store.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {

// Returns kFailed if the rollout fails or is superseded. Ctrl-C ends only the wait, with kUnknown.
// The command's --wait-timeout ends it with kFailed.
ExitCode FollowRollout(Session& session, const control::Rollout& rollout);
// The same, and then waits until the volumes have their copies and the routes serve.
ExitCode FollowDeployment(Session& session, const control::Rollout& rollout);

// The same, but waits only until the containers of `services` have started.
ExitCode FollowStart(Session& session, const control::Rollout& rollout,
                     const std::set<std::string>& services);

using StartChange =
    std::function<client::Future<control::Rollout>(const control::Context&, const model::AppId&)>;

// Starts a change of the application that the flags select, and follows its rollout.
ExitCode ChangeAndFollow(Invocation& invocation, const StartChange& start);

// Says that the change of `app` continues after Ctrl-C. Returns the exit code for that.
ExitCode ReportDetached(const Invocation& invocation, const model::AppId& app);

}  // namespace keelson::kvctl
