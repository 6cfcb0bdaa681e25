// start, stop, restart, kill, pause, unpause, rm and wait, with Docker Compose's meaning.
#include <istream>
#include <ostream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/try.h"
#include "cluster/control/apps/jobs.h"
#include "kvctl/apps/container_lines.h"
#include "kvctl/apps/edit_warning.h"
#include "kvctl/apps/rollout_output.h"
#include "kvctl/apps/target.h"
#include "kvctl/apps/trash_commands.h"
#include "kvctl/apps/verbs.h"

namespace keelson::kvctl {
namespace {

using control::Container;
using LineChange = ContainerLines::Change;

absl::StatusOr<Target> TargetOfArguments(const Session& session) {
  return FindTarget(session, session.invocation().arguments());
}

absl::StatusOr<std::vector<Container>> ContainersOf(const Session& session, const Target& target) {
  if (target.selection.services.empty()) return std::vector<Container>();
  return control::ListContainers(session.context(), target.app, target.services()).Get();
}

absl::StatusOr<int> StartSelection(Session& session, const control::ServiceSelection& selection) {
  KEELSON_TRY_VALUE(rollout, Await(session, control::StartInOrder(session.context(), selection)));
  if (session.invocation().flags().IsOn("wait")) return FollowRollout(session, rollout);
  return FollowStart(session, rollout, selection.services);
}

absl::StatusOr<int> SetPaused(Session& session, bool paused) {
  KEELSON_TRY_VALUE(target, TargetOfArguments(session));
  KEELSON_TRY_VALUE(containers, ContainersOf(session, target));
  const ContainerLines lines(session, target.app);
  absl::Status repeated;
  std::erase_if(containers, [&](const Container& one) {
    if (one.allocation.is_job() || (one.unreachable.ok() && !one.IsActive())) return true;
    if (!paused || one.report.state != "paused") return false;
    repeated.Update(absl::FailedPreconditionError(absl::StrCat(one.name, " is already paused")));
    return true;
  });
  KEELSON_TRY(control::SetContainersPaused(session.context(), containers, paused).Get().status());
  if (!repeated.ok() && session.invocation().is_compose()) return control::Refused(repeated);
  lines.Print(paused ? LineChange::kPause : LineChange::kUnpause, target.selection.services);
  return kOk;
}

bool ConfirmRemoval(const Invocation& invocation, const std::vector<Container>& containers) {
  const auto name = [](std::string* out, const Container& one) { out->append(one.name); };
  invocation.err() << "Going to remove " << absl::StrJoin(containers, ", ", name) << "\n";
  if (invocation.flags().Bool("force")) return true;
  invocation.err() << "Are you sure? [yN] " << std::flush;
  std::string answer;
  std::getline(invocation.in(), answer);
  answer = absl::AsciiStrToLower(absl::StripAsciiWhitespace(answer));
  return answer == "y" || answer == "yes";
}

// A service is removed as a whole, so it stays if one of its replicas may still run.
void KeepOnlyStopped(std::vector<Container>* containers) {
  control::ServiceNames running;
  for (const Container& one : *containers) {
    if (one.IsActive() || !one.unreachable.ok()) running.insert(one.allocation.service());
  }
  std::erase_if(*containers,
                [&](const Container& one) { return running.contains(one.allocation.service()); });
}

}  // namespace

absl::StatusOr<int> StartContainers(Session& session) {
  KEELSON_TRY_VALUE(target, TargetOfArguments(session));
  if (!target.deployed) return control::NoSuchApplication(target.app);
  for (const std::string& name : target.named) {
    if (target.deployed->services.contains(name)) continue;
    return control::Refused(absl::NotFoundError(
        absl::StrCat(name, " has no container to start; deploy it with `up` or `create`")));
  }
  control::ServiceNames& services = target.selection.services;
  services = control::WithDependencies(*target.deployed, services);
  const ContainerLines lines(session, target.app);
  auto code = StartSelection(session, target.selection);
  if (code.value_or(kFailed) != kOk) return code;
  lines.Print(LineChange::kStart, services);
  WarnOfUndeliveredEdits(session, target);
  return code;
}

absl::StatusOr<int> StopContainers(Session& session) {
  const auto target = TargetOfArguments(session);
  if (!target.ok() || !target->deployed) return CodeOf(target.status());
  const ContainerLines lines(session, target->app);
  KEELSON_TRY(Await(session, control::StopInOrder(session.context(), target->selection)).status());
  lines.Print(LineChange::kStop, target->selection.services);
  KEELSON_TRY(WarnOfUnconfirmedStops(session, *target));
  return CodeOf(lines.CheckStopHooks(target->selection.services));
}

absl::StatusOr<int> RestartContainers(Session& session) {
  auto target = TargetOfArguments(session);
  if (!target.ok() || !target->deployed) return CodeOf(target.status());
  control::ServiceNames& services = target->selection.services;
  if (!session.invocation().flags().Bool("no-deps")) {
    services =
        control::WithDependents(*target->deployed, services, control::Dependents::kRestarting);
  }
  const ContainerLines lines(session, target->app);
  const auto rollout =
      Await(session, control::RestartInOrder(session.context(), &target->selection));
  if (!rollout.ok() || !rollout->has_value()) return CodeOf(rollout.status());
  const ExitCode code = FollowStart(session, **rollout, services);
  if (code != kOk) return code;
  lines.Print(LineChange::kRestart, services);
  WarnOfUndeliveredEdits(session, *target);
  return CodeOf(lines.CheckStopHooks(services));
}

absl::StatusOr<int> KillContainers(Session& session) {
  KEELSON_TRY_VALUE(target, TargetOfArguments(session));
  const std::string& signal = session.invocation().flags().String("signal");
  const ContainerLines lines(session, target.app);
  const auto count =
      Await(session, control::KillServices(session.context(), target.selection, signal));
  if (count.ok() && *count == 0) session.invocation().err() << "No container to kill\n";
  if (count.ok()) lines.Print(LineChange::kKill, target.selection.services);
  return CodeOf(count.status());
}

absl::StatusOr<int> PauseContainers(Session& session) { return SetPaused(session, true); }
absl::StatusOr<int> UnpauseContainers(Session& session) { return SetPaused(session, false); }

absl::StatusOr<int> RemoveStoppedContainers(Session& session) {
  const Invocation& invocation = session.invocation();
  const control::Context& context = session.context();
  KEELSON_TRY_VALUE(target, TargetOfArguments(session));
  const ContainerLines lines(session, target.app);
  if (invocation.flags().Bool("stop") && target.deployed) {
    KEELSON_TRY(Await(session, control::StopInOrder(context, target.selection)).status());
    KEELSON_TRY(lines.CheckStopHooks(target.selection.services));
  }
  KEELSON_TRY_VALUE(containers, ContainersOf(session, target));
  KeepOnlyStopped(&containers);
  if (containers.empty()) invocation.err() << "No stopped containers\n";
  if (containers.empty() || !ConfirmRemoval(invocation, containers)) return 0;
  control::ServiceSelection selection{.app = target.app};
  for (const Container& one : containers) {
    selection.services.insert(one.allocation.service());
    if (!one.allocation.is_job()) continue;
    const absl::Status removed = control::RemoveJob(context, one.task.slot.service).Get().status();
    if (!removed.ok() && !absl::IsNotFound(removed)) return removed;
  }
  const auto volumes = invocation.flags().Bool("volumes") ? control::VolumesToRemove::kAnonymous
                                                          : control::VolumesToRemove::kNone;
  const control::Disposal disposal = DisposalOf(session.invocation());
  KEELSON_TRY(Await(session, control::RemoveContainers(context, selection, volumes, {}, disposal))
                  .status());
  lines.Print(LineChange::kRemove, target.selection.services);
  return kOk;
}

absl::StatusOr<int> WaitForContainers(Session& session) {
  const Invocation& invocation = session.invocation();
  KEELSON_TRY_VALUE(target, TargetOfArguments(session));
  KEELSON_TRY_VALUE(
      exited, Await(session, control::WaitForExits(session.context(), target.app, target.named)));
  for (const Container& one : exited) {
    invocation.out() << "container \"" << one.task.container << "\" exited with status code "
                     << one.status.exit_code << "\n";
  }
  if (invocation.flags().Bool("down-project")) {
    auto code = RemoveWholeApplication(session, target.app);
    if (code.value_or(1) != 0) return code;
  }
  return static_cast<int>(exited.back().status.exit_code);
}

}  // namespace keelson::kvctl
