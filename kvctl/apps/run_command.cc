// run, rm: run a program once, in a container like those of a service.
#include <ostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/model/compose_feature.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/job_request.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/remote_terminal.h"
#include "kvctl/apps/target.h"
#include "kvctl/apps/verbs.h"

namespace keelson::kvctl {
namespace {

using JobMode = control::JobRequest::Mode;

absl::StatusOr<control::TaskLocation> AwaitJobStart(Session& session,
                                                    const control::JobRequest& request,
                                                    const control::StartedJob& job) {
  auto task = Await(session, control::WaitForJobStart(session.context(), job));
  // A job that has not started would keep trying, or start unobserved.
  if (!task.ok()) control::RemoveJob(session.context(), job.id).Get().IgnoreError();
  if (task.ok() && request.publish_ports) {
    session.invocation().err() << "The ports of the job are open on " << task->host.name << "\n";
  }
  return task;
}

// Returns the exit code of the job's program.
absl::StatusOr<int> AttachToJob(Session& session, const control::JobRequest& request,
                                const control::StartedJob& job) {
  KEELSON_TRY_VALUE(hosts, session.Hosts());
  KEELSON_TRY_VALUE(task, AwaitJobStart(session, request, job));
  const bool terminal = request.mode == JobMode::kTerminal;
  const api::ProgramOptions options{
      .container = task.container, .terminal = terminal, .input = request.input, .attach = true};
  // It is never destroyed, because a thread may still wait for input on its behalf.
  api::RemoteProgram* const program = hosts->Exec(task.host, options).release();
  std::optional<Stop::Listener> listener;
  if (session.invocation().is_compose()) {
    // The container then gets its stop signal, and its exit ends the stream.
    listener.emplace(session.invocation().stop(),
                     [&session, &job] { (void)control::RemoveJob(session.context(), job.id); });
  }
  return AttachStreams(session.invocation(), *program, terminal);
}

// Any agent may become the scheduler, and an older one would keep the job.
absl::Status CheckAutoRemoval(const Session& session, const model::AppId& app) {
  KEELSON_TRY_VALUE(view, control::ReadCluster(session.context(), app).Get());
  for (const auto& [name, host] : view.hosts()) {
    if (!host.live || !host.info || host.info->features.contains(model::kComposeLifecycleFeature))
      continue;
    return control::Refused(absl::FailedPreconditionError(
        absl::StrCat("--rm: the agent of ", name,
                     " is too old to remove a detached job; run `kvctl upgrade`, or omit --rm")));
  }
  return absl::OkStatus();
}

ExitCode RunRemove(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, app, ProjectName(invocation));
  const Session session(invocation);
  for (const std::string& name : invocation.arguments()) {
    KVCTL_TRY(invocation, control::RemoveJob(session.context(), {app, name}).Get().status());
  }
  return kOk;
}

std::vector<FlagSpec> JobFlags() {
  std::vector<FlagSpec> flags =
      WithComposeFlags("run", {WorkdirFlag(), TakenFlag("rm", FlagSpec::Kind::kBool, "true")});
  // -p names the application, unless its value has a colon (habits.h).
  for (FlagSpec& flag : flags) {
    if (flag.name == "publish") flag.short_name.clear();
  }
  return WithProjectFlags(std::move(flags));
}

}  // namespace

absl::StatusOr<int> RunJob(Session& session) {
  Invocation& invocation = session.invocation();
  KEELSON_TRY_VALUE(command, ProgramWords(invocation));
  KEELSON_TRY_VALUE(request,
                    PrepareJobRequest(session, invocation.arguments()[0], std::move(command)));
  if (invocation.is_compose() && request.mode == JobMode::kDetached && !request.keep)
    KEELSON_TRY(CheckAutoRemoval(session, request.service.app));
  KEELSON_TRY_VALUE(job, control::StartJob(session.context(), request).Get());
  if (request.mode != JobMode::kDetached) {
    const auto code = AttachToJob(session, request, job);
    // If this fails, the job ends when its lease expires.
    if (job.lease) control::EndAttachedJob(session.context(), job).Get().IgnoreError();
    // The next command of a script may depend on the job's port, name or volumes.
    if (job.lease && code.ok() && invocation.is_compose()) {
      const control::ServiceNames names = {job.id.name};
      control::WaitUntilRemoved(session.context(), job.id.app, names).Get().IgnoreError();
    }
    EndProcess(invocation, Conclude(session, code));
  }
  if (invocation.is_compose()) {
    KEELSON_TRY(AwaitJobStart(session, request, job).status());
    if (!request.keep) {
      KEELSON_TRY(control::RemoveJobAtItsExit(session.context(), job.id).Get().status());
    }
  }
  const std::string& name = job.id.name;
  invocation.out() << name << "\n";
  invocation.err() << "`kvctl logs " << name << "` shows its output; `kvctl rm " << name
                   << "` removes it\n";
  return kOk;
}

std::vector<Command> RunCommands() {
  return {
      {.name = "run",
       .arguments = "SERVICE [PROGRAM ARGUMENT...]",
       .summary = "Run a program once, in a container like those of a service",
       .details =
           R"(The container has the image, files, volumes, networks and environment of the service, but neither its
ports nor its names. kvctl exits with the program's code, and the container is then removed.

The service is taken from the deployed release. If the release lacks it, or if a flag such as
--build or --volume needs the compose file, it is taken from that file, and its dependencies are
deployed first.
)",
       .examples = "  kvctl run web ./manage.py migrate\n"
                   "  kvctl run -T db pg_dump -h db -U postgres > dump.sql\n",
       .flags = JobFlags(),
       .min_arguments = 1,
       .max_arguments = -1,
       .run = RunVerb<RunJob>},
      {.name = "rm",
       .arguments = "RUN...",
       .summary = "Remove the container of `kvctl run -d`",
       .details = "Its log is removed with it. With -f, -s or -v, or without arguments, this is "
                  "`kvctl compose rm`.\n",
       .examples = "  kvctl rm web-run-5f3a9c01\n",
       .flags = WithProjectFlags({}),
       .min_arguments = 1,
       .max_arguments = -1,
       .run = RunRemove}};
}

}  // namespace keelson::kvctl
