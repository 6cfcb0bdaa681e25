// down: remove an application, or the containers of some of its services.
#include <ostream>

#include "absl/strings/str_join.h"
#include "cluster/control/image_pinning.h"
#include "cluster/control/jobs.h"
#include "cluster/control/removal.h"
#include "cluster/engine/tool.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/rollout_output.h"
#include "kvctl/apps/target.h"
#include "kvctl/apps/verbs.h"

namespace keelson::kvctl {
namespace {

// Docker Compose finds the volumes of a project that has no containers any more.
absl::Status RemoveVolumesOfFile(const Session& session, const compose::Project& project) {
  const auto package = compose::Pack(project, *compose::DiskFiles(session.invocation().in()));
  if (!package.ok()) return absl::InvalidArgumentError(package.status().message());
  control::Removal removal{.app = package->application.name};
  removal.volumes = {package->application};
  return control::RemoveVolumesOf(session.context(), removal).Get().status();
}

absl::StatusOr<int> RemoveApplication(Session& session, const Target& target, bool volumes) {
  const Invocation& invocation = session.invocation();
  const control::Context& context = session.context();
  const model::AppId& app = target.app;
  const auto policy = volumes ? control::VolumePolicy::kRemove : control::VolumePolicy::kKeep;
  const auto removal = control::RemoveApplication(context, app, policy).Get();
  if (!removal.ok()) return removal.status();
  if (!removal->was_known && volumes && invocation.is_compose() && target.project) {
    return CodeOf(RemoveVolumesOfFile(session, *target.project));
  }
  if (!removal->was_known) {
    invocation.err() << "Warning: there is no application " << app.str()
                     << ", so nothing was removed; `kvctl ls` lists the applications, and `kvctl "
                        "volume ls` the volumes\n";
    return kOk;
  }
  const auto waited = session.WaitInterruptibly(control::WaitForRemoval(context, app));
  if (!waited) {
    const ExitCode code = ReportDetached(invocation, app);
    if (removal->volumes)
      invocation.err() << "No volume is removed; `kvctl volume rm` does that.\n";
    return code;
  }
  if (!waited->ok()) return waited->status();
  if (removal->volumes) {
    const auto removed = control::RemoveVolumesOf(context, *removal).Get();
    if (!removed.ok()) return removed.status();
  }
  ResultStream(invocation) << app.str()
                           << (removal->volumes ? " is gone with its volumes\n"
                                                : " is gone; its volumes are kept\n");
  return kOk;
}

// Removes the containers of the selected services, and their jobs.
absl::StatusOr<int> RemoveServices(Session& session, const Target& target,
                                   const std::vector<control::Container>& containers) {
  const Invocation& invocation = session.invocation();
  control::ServiceSelection selection = target.selection;
  control::ServiceNames remaining;
  for (const control::Container& one : containers) {
    if (!target.selection.services.contains(one.service)) {
      remaining.insert(one.service);
    } else if (one.allocation.is_job()) {
      const auto removed = control::RemoveJob(session.context(), one.task.slot.service).Get();
      if (!removed.ok() && !absl::IsNotFound(removed.status())) return removed.status();
      selection.services.insert(one.allocation.service());
    }
  }
  const auto volumes = invocation.flags().Bool("volumes") ? control::VolumesToRemove::kAlsoNamed
                                                          : control::VolumesToRemove::kNone;
  const auto removed =
      Await(session, control::RemoveContainers(session.context(), selection, volumes));
  if (removed.ok() && target.named.empty()) {
    invocation.err() << "Warning: " << target.app.str() << " keeps the services "
                     << absl::StrJoin(remaining, ", ")
                     << "; their --profile or --remove-orphans includes them\n";
  }
  return CodeOf(removed.status());
}

absl::Status RemoveImagesOf(const Session& session, const Target& target) {
  const Invocation& invocation = session.invocation();
  std::vector<std::string> names;
  for (const auto& [service, spec] : target.deployed->services) {
    const bool is_local = spec->image == control::DefaultImageName(target.app, service);
    if (!target.selection.services.contains(service)) continue;
    if (!is_local && invocation.flags().String("rmi") == "local") continue;
    names.push_back(spec->image);
    if (spec->pinned) names.push_back(*spec->pinned);
    // The next `up` would send the image of this machine again, instead of building it.
    if (!is_local) continue;
    const absl::Status removed = engine::RunTool({"docker", "image", "rm", spec->image}, {});
    if (!removed.ok())
      invocation.err() << "Warning: on this machine: " << removed.message() << "\n";
  }
  const auto in_use = control::RemoveImages(session.context(), target.app, names).Get();
  for (const std::string& name : in_use.value_or(std::vector<std::string>())) {
    invocation.err() << "Warning: the image " << name << " is still in use\n";
  }
  return in_use.status();
}

absl::StatusOr<int> RemoveTarget(Session& session, const Target& target) {
  const Invocation& invocation = session.invocation();
  const bool volumes = invocation.flags().Bool("volumes");
  if (!target.deployed && !target.named.empty()) return kOk;
  const bool is_plain = !invocation.is_compose() && target.named.empty();
  if (!target.deployed || (is_plain && !target.selection.stop_timeout)) {
    return RemoveApplication(session, target, volumes);
  }
  const auto containers = control::ListContainers(session.context(), target.app, {}).Get();
  if (!containers.ok()) return containers.status();
  for (const control::Container& one : *containers) {
    const bool stays = !target.selection.services.contains(one.service) && !one.allocation.is_job();
    if (stays) return RemoveServices(session, target, *containers);
  }
  if (!target.named.empty()) return RemoveServices(session, target, *containers);
  const auto stopped = Await(session, control::StopInOrder(session.context(), target.selection));
  if (!stopped.ok()) return stopped.status();
  return RemoveApplication(session, target, volumes);
}

}  // namespace

absl::StatusOr<int> RemoveWholeApplication(Session& session, const model::AppId& app) {
  return RemoveApplication(session, {.app = app}, /*volumes=*/false);
}

absl::StatusOr<int> Down(Session& session) {
  const Invocation& invocation = session.invocation();
  auto target = FindTarget(session, invocation.arguments(), /*may_be_absent=*/true);
  if (!target.ok()) return target.status();
  control::ServiceNames& services = target->selection.services;
  if (target->deployed && !target->named.empty()) {
    services = control::WithDependents(*target->deployed, services, control::Dependents::kAll);
  }
  auto code = RemoveTarget(session, *target);
  if (code.value_or(1) != 0 || !invocation.flags().Given("rmi") || !target->deployed) return code;
  return CodeOf(RemoveImagesOf(session, *target));
}

std::vector<Command> DownCommands() {
  return {{.name = "down",
           .arguments = "[SERVICE...]",
           .summary = "Remove an application's containers",
           .details = "Volumes stay on their hosts, unless --volumes is given. External volumes, "
                      "host paths\nand directories of the project always stay. Naming services "
                      "limits the removal to their\ncontainers and those of their dependents.\n",
           .examples = "  kvctl down\n  kvctl down -p shop --volumes\n",
           .flags = WithProjectFlags(WithComposeFlags(
               "down", {{.name = "volumes",
                         .help = "also remove its named and anonymous volumes, with all their data",
                         .fallback = "false",
                         .short_name = "v"},
                        TakenFlag("remove-orphans", FlagSpec::Kind::kBool, "true")})),
           .max_arguments = -1,
           .run = RunVerb<Down>}};
}

}  // namespace keelson::kvctl
