// run, rm: run a program once, in a container like those of a service.
#include <algorithm>
#include <ostream>
#include <utility>

#include "cluster/control/jobs.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/remote_terminal.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {
namespace {

using JobMode = control::JobRequest::Mode;

std::optional<std::string> IfGiven(const ParsedFlags& flags, const std::string& name) {
  return flags.Given(name) ? std::optional(flags.String(name)) : std::nullopt;
}

control::JobRequest JobRequestOf(const Invocation& invocation, const model::AppId& app,
                                 std::vector<std::string> command) {
  const ParsedFlags& flags = invocation.flags();
  control::JobRequest request{.service = {app, invocation.arguments()[0]},
                              .command = std::move(command),
                              .user = IfGiven(flags, "user"),
                              .working_dir = IfGiven(flags, "workdir")};
  if (flags.Given("entrypoint")) request.entrypoint.emplace(1, flags.String("entrypoint"));
  if (!flags.Bool("detach")) {
    const bool terminal =
        invocation.in_is_terminal() && invocation.out_is_terminal() && !flags.Bool("no-tty");
    request.mode = terminal ? JobMode::kTerminal : JobMode::kAttached;
  }
  for (const std::string& variable : flags.List("env")) {
    const size_t equals = std::min(variable.find('='), variable.size());
    request.environment.emplace_back(variable.substr(0, equals),
                                     variable.substr(std::min(equals + 1, variable.size())));
  }
  return request;
}

// Returns the exit code of the job's program.
absl::StatusOr<int> AttachToJob(Session& session, const control::StartedJob& job, bool terminal) {
  const auto hosts = session.Hosts();
  if (!hosts.ok()) return hosts.status();
  const auto waited = session.WaitInterruptibly(control::WaitForJobStart(session.context(), job));
  if (!waited) return control::Refused(absl::CancelledError("interrupted"));
  if (!waited->ok()) return waited->status();
  const control::TaskLocation& task = **waited;
  const api::ProgramOptions options{
      .container = task.container, .terminal = terminal, .input = true, .attach = true};
  // It is never destroyed, because a thread may still wait for input on its behalf.
  api::RemoteProgram* const program = (*hosts)->Exec(task.host, options).release();
  return AttachStreams(session.invocation(), *program, terminal);
}

ExitCode RunRun(Invocation& invocation) {
  const auto command = invocation.TakeProgram();
  if (!command.ok()) return Misused(invocation, command.status());
  const auto app = ProjectName(invocation);
  if (!app.ok()) return Misused(invocation, app.status());
  const control::JobRequest request = JobRequestOf(invocation, *app, *command);
  Session session(invocation);
  const auto job = control::StartJob(session.context(), request).Get();
  if (!job.ok()) return invocation.Report(job.status());
  if (request.mode != JobMode::kDetached) {
    const auto code = AttachToJob(session, *job, request.mode == JobMode::kTerminal);
    // If this fails, the job ends when its lease expires.
    control::EndAttachedJob(session.context(), *job).Get().IgnoreError();
    EndProcess(invocation, code);
  }
  const std::string& name = job->id.name;
  invocation.out() << name << "\n";
  invocation.err() << "`kvctl logs " << name << "` shows its output; `kvctl rm " << name
                   << "` removes it\n";
  return kOk;
}

ExitCode RunRemove(Invocation& invocation) {
  const auto app = ProjectName(invocation);
  if (!app.ok()) return Misused(invocation, app.status());
  const Session session(invocation);
  for (const std::string& name : invocation.arguments()) {
    const auto removed = control::RemoveJob(session.context(), {*app, name}).Get();
    if (!removed.ok()) return invocation.Report(removed.status());
  }
  return kOk;
}

std::vector<FlagSpec> RunFlags() {
  std::vector<FlagSpec> flags = ProgramFlags();
  flags.insert(flags.begin(), {.name = "detach",
                               .help = "do not wait; the container stays until it is removed",
                               .fallback = "false",
                               .short_name = "d"});
  flags.push_back({.name = "entrypoint",
                   .kind = FlagSpec::Kind::kString,
                   .value_name = "PROGRAM",
                   .help = "overrides the entrypoint of the image"});
  flags.push_back(TakenFlag("rm", FlagSpec::Kind::kBool, "true"));
  flags.push_back(TakenFlag("no-deps", FlagSpec::Kind::kBool, "true"));
  return WithProjectFlags(std::move(flags));
}

}  // namespace

std::vector<Command> RunCommands() {
  return {
      {.name = "run",
       .arguments = "SERVICE [PROGRAM ARGUMENT...]",
       .summary = "Run a program once, in a container like those of a service",
       .details =
           R"(The container has the image, files, volumes, networks and environment of the service, but neither its
ports nor its names. kvctl exits with the program's code, and the container is then removed.
)",
       .examples = "  kvctl run web ./manage.py migrate\n"
                   "  kvctl run -T db pg_dump -h db -U postgres > dump.sql\n",
       .flags = RunFlags(),
       .min_arguments = 1,
       .max_arguments = -1,
       .run = RunRun},
      {.name = "rm",
       .arguments = "RUN...",
       .summary = "Remove the container of `kvctl run -d`",
       .details = "Its log is removed with it.\n",
       .examples = "  kvctl rm web-run-5f3a9c01\n",
       .flags = WithProjectFlags({}),
       .min_arguments = 1,
       .max_arguments = -1,
       .run = RunRemove}};
}

}  // namespace keelson::kvctl
