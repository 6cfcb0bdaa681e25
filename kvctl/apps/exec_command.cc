// exec: run a program in a container, on any host.

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/remote_terminal.h"
#include "kvctl/apps/target.h"
#include "kvctl/apps/verbs.h"

namespace keelson::kvctl {

absl::StatusOr<int> Exec(Session& session) {
  Invocation& invocation = session.invocation();
  KEELSON_TRY_VALUE(words, ProgramWords(invocation));
  if (words.empty()) {
    return absl::InvalidArgumentError("the program is missing: kvctl exec SERVICE PROGRAM");
  }
  const auto app = ProjectName(invocation);
  if (!app.ok()) return absl::InvalidArgumentError(app.status().message());
  KEELSON_TRY_VALUE(hosts, session.Hosts());
  const ParsedFlags& flags = invocation.flags();
  const model::ServiceId service{*app, invocation.arguments()[0]};
  KEELSON_TRY_VALUE(
      container,
      control::FindRunningContainer(session.context(), service, SlotOfIndex(flags)).Get());
  const control::TaskLocation& task = container.task;
  // Scripts use kvctl's own `exec` to test whether a service runs.
  if (!invocation.is_compose() && task.slot.service != service) {
    return control::Refused(absl::NotFoundError(
        absl::StrCat("service \"", service.name, "\" is not running; `kvctl exec ",
                     task.slot.service.name, "` enters its job")));
  }
  const api::ProgramOptions options{.container = task.container,
                                    .words = words,
                                    .terminal = WantsTerminal(invocation),
                                    .input = flags.Bool("interactive"),
                                    .user = flags.String("user"),
                                    .directory = flags.String("workdir"),
                                    .environment = ProgramVariables(invocation)};
  // A failure of the call itself would leave open whether the program has started.
  KEELSON_TRY(hosts->Reach(task.host, absl::Seconds(10)));
  if (flags.Bool("detach")) {
    return CodeOf(api::ContainerClient(*hosts, task.host).StartProcess(options));
  }
  const auto program = hosts->Exec(task.host, options);
  EndProcess(invocation, AttachStreams(invocation, *program, options.terminal));
}

std::vector<Command> ExecCommands() {
  return {
      {.name = "exec",
       .arguments = "SERVICE PROGRAM [ARGUMENT...]",
       .summary = "Run a program in a container on any host",
       .details =
           "kvctl exits with the program's code. The program gets a terminal if kvctl has one. If "
           "the service\nis still being started, kvctl waits for up to a minute.\n",
       .examples = "  kvctl exec db psql -U postgres\n  kvctl exec --index 2 web sh\n",
       .flags = WithProjectFlags(WithComposeFlags("exec", {WorkdirFlag()})),
       .min_arguments = 1,
       .max_arguments = -1,
       .run = RunVerb<Exec>}};
}

}  // namespace keelson::kvctl
