#include "kvctl/apps/rollout_output.h"

#include <algorithm>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "cluster/control/containers/containers.h"
#include "cluster/control/waits/rollout_wait.h"
#include "cluster/control/waits/service_wait.h"
#include "kvctl/apps/edge_output.h"
#include "kvctl/apps/project_flags.h"

namespace keelson::kvctl {
namespace {

int64_t WaitTimeoutSeconds(const Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  return flags.Has("wait-timeout") ? flags.Int("wait-timeout") : 0;
}

control::Rollout WithDeadline(Session& session, control::Rollout rollout) {
  if (const int64_t seconds = WaitTimeoutSeconds(session.invocation()); seconds > 0)
    rollout.deadline = session.context().now() + 1000 * std::min<int64_t>(seconds, INT32_MAX);
  return rollout;
}

// As Session::WaitInterruptibly, but fails once --wait-timeout has passed.
template <typename T>
std::optional<absl::StatusOr<T>> WaitWithTimeout(Session& session, client::Future<T> future) {
  const int64_t seconds = WaitTimeoutSeconds(session.invocation());
  if (seconds <= 0) return session.WaitInterruptibly(std::move(future));
  auto timer = session.context().Sleep(absl::Seconds(seconds));
  const std::function<void()> cancel_timer = timer.Canceller();
  std::move(timer).Then([cancel = future.Canceller()](const auto& slept) {
    if (slept.ok()) cancel();
  });
  auto result = session.WaitInterruptibly(std::move(future));
  cancel_timer();
  if (!result || !absl::IsCancelled(result->status())) return result;
  return control::Refused(absl::FailedPreconditionError(
      absl::StrCat("application not healthy after ", absl::FormatDuration(absl::Seconds(seconds)),
                   "; the change continues, and `kvctl ps` shows its progress")));
}

ExitCode ReportRollout(std::ostream& err, const control::Rollout& rollout,
                       const control::RolloutResult& result) {
  using Ending = control::RolloutResult::Outcome;
  const auto& [outcome, status] = result;
  for (const auto& [service, failure] : status.failing)
    err << "Warning: an unchanged service fails: " << failure << "\n";
  if (outcome == Ending::kSucceeded) {
    if (!status.message.empty())
      err << "Warning: another service fails: " << status.message << "\n";
    return kOk;
  }
  if (outcome == Ending::kDegraded) {
    err << "Release " << status.release << " of " << rollout.app.str()
        << " stays in place, but not all services are ready; `kvctl ps` lists them.\n";
    return kFailed;
  }
  if (outcome == Ending::kSuperseded) {
    err << "Another change of " << rollout.app.str()
        << " has replaced this one before it was complete; "
        << "`kvctl rollout status -p " << rollout.app.str() << "` shows it.\n";
    return kFailed;
  }
  if (outcome == Ending::kUnreachable) {
    err << "The containers of " << rollout.app.str()
        << " run, but not all clients can reach them: " << status.message << "\n"
        << "The release stays in place; `kvctl doctor` lists the problems of all hosts.\n";
    return kFailed;
  }
  err << rollout.app.str() << " failed";
  const bool is_partial = status.good > status.release;
  if (outcome == Ending::kRolledBack && is_partial) {
    err << ", and is rolled back in part, as release " << status.good.value_or(0);
  } else if (outcome == Ending::kRolledBack) {
    err << ", and release " << status.good.value_or(0) << " runs again";
  }
  err << ": " << status.message << "\n";
  if (outcome == Ending::kRollbackStuck) {
    err << "Release " << status.good.value_or(0)
        << (is_partial ? ", which the rollback has stored" : ", which ran before")
        << ", does not run either: " << status.stuck << "\n";
  }
  return kFailed;
}

}  // namespace

ExitCode ReportDetached(const Invocation& invocation, const model::AppId& app) {
  invocation.err() << "\nThe change continues in the background; `kvctl ps -p " << app.str()
                   << "` shows its progress.\n";
  return invocation.is_compose() ? kComposeInterrupted : kUnknown;
}

ExitCode FollowRollout(Session& session, const control::Rollout& rollout) {
  const Invocation& invocation = session.invocation();
  const auto waited = WaitWithTimeout(
      session, control::WaitForRollout(session.context(), WithDeadline(session, rollout)));
  if (!waited) return ReportDetached(invocation, rollout.app);
  if (!waited->ok()) return invocation.Report(waited->status());
  return ReportRollout(invocation.err(), rollout, **waited);
}

ExitCode FollowDeployment(Session& session, const control::Rollout& rollout) {
  const Invocation& invocation = session.invocation();
  const auto print = [&invocation](const std::string& text) { invocation.err() << text << "\n"; };
  const auto waited = WaitWithTimeout(
      session,
      control::WaitForDeployment(session.context(), WithDeadline(session, rollout), print));
  if (!waited) return ReportDetached(invocation, rollout.app);
  if (!waited->ok()) return invocation.Report(waited->status());
  const control::DeploymentResult& result = **waited;
  for (const std::string& notice : result.notices) print(notice);
  if (ReportRollout(invocation.err(), rollout, result.rollout) != kOk) return kFailed;
  if (!result.copies.ok()) {
    print("The release stays in place, but its volumes are not as requested.");
    return invocation.Report(result.copies);
  }
  const bool routes_serve = PrintRoutes(result.routes, invocation.err());
  if (!result.configs.ok()) {
    print("The release stays in place, but a template fails.");
    return invocation.Report(result.configs);
  }
  if (routes_serve) return kOk;
  invocation.err() << "The containers of " << rollout.app.str()
                   << " run, but not all routes serve. The release stays in "
                   << "place, and the cluster keeps trying; `kvctl ingress ls` shows the state.\n";
  return kFailed;
}

ExitCode FollowStart(Session& session, const control::Rollout& rollout,
                     const std::set<std::string>& services) {
  control::ServiceGoals goals;
  for (const std::string& name : services) goals[name] = model::Dependency::Condition::kStarted;
  const auto waited =
      WaitWithTimeout(session, control::WaitForServices(session.context(), rollout, goals));
  if (!waited) return ReportDetached(session.invocation(), rollout.app);
  if (!waited->ok()) return session.invocation().Report(waited->status());
  const auto containers = control::ListContainers(session.context(), rollout.app, {}).Get();
  for (const control::Container& one : containers.value_or(std::vector<control::Container>())) {
    if (one.report.state != "paused" || !services.contains(one.allocation.service()) ||
        one.allocation.stopped)
      continue;
    session.invocation().err() << "cannot start " << one.name
                               << ", which is paused; run `unpause`\n";
    return kFailed;
  }
  return kOk;
}

ExitCode ChangeAndFollow(Invocation& invocation, const StartChange& start) {
  KVCTL_PARSE_VALUE(invocation, app, ProjectName(invocation));
  Session session(invocation);
  const auto rollout = start(session.context(), app).Get();
  if (!rollout.ok()) return session.ReportFailedChange(rollout.status());
  return FollowRollout(session, *rollout);
}

}  // namespace keelson::kvctl
