// exec: run a program in a container, on any host.
#include <utility>

#include "cluster/control/tasks.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/remote_terminal.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {
namespace {

ExitCode RunExec(Invocation& invocation) {
  const auto words = invocation.TakeProgram();
  if (!words.ok()) return Misused(invocation, words.status());
  if (words->empty())
    return invocation.Misused("the program is missing: kvctl exec SERVICE PROGRAM");
  const auto app = ProjectName(invocation);
  if (!app.ok()) return Misused(invocation, app.status());
  Session session(invocation);
  const auto hosts = session.Hosts();
  if (!hosts.ok()) return invocation.Report(hosts.status());
  const ParsedFlags& flags = invocation.flags();
  const model::ServiceId service{*app, invocation.arguments()[0]};
  const auto task = control::FindTask(session.context(), service, SlotOfIndex(flags)).Get();
  if (!task.ok()) return invocation.Report(task.status());
  const bool terminal =
      invocation.in_is_terminal() && invocation.out_is_terminal() && !flags.Bool("no-tty");
  const auto program = (*hosts)->Exec(task->host, {.container = task->container,
                                                   .words = *words,
                                                   .terminal = terminal,
                                                   .input = true,
                                                   .user = flags.String("user"),
                                                   .directory = flags.String("workdir"),
                                                   .environment = flags.List("env")});
  EndProcess(invocation, AttachStreams(invocation, *program, terminal));
}

std::vector<FlagSpec> ExecFlags() {
  std::vector<FlagSpec> flags = ProgramFlags();
  flags.insert(flags.begin(), IndexFlag());
  return WithProjectFlags(std::move(flags));
}

}  // namespace

std::vector<Command> ExecCommands() {
  return {
      {.name = "exec",
       .arguments = "SERVICE PROGRAM [ARGUMENT...]",
       .summary = "Run a program in a container on any host",
       .details =
           "kvctl exits with the program's code. The program gets a terminal if kvctl has one.\n",
       .examples = "  kvctl exec db psql -U postgres\n  kvctl exec --index 2 web sh\n",
       .flags = ExecFlags(),
       .min_arguments = 1,
       .max_arguments = -1,
       .run = RunExec}};
}

}  // namespace keelson::kvctl
