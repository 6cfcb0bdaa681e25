// exec: a program in a container, on whichever host that runs.
#include <utility>

#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/remote_terminal.h"
#include "kvctl/apps/seats.h"

namespace keelson::kvctl {
namespace {

ExitCode RunExec(Invocation& invocation) {
  const auto words = invocation.TakeProgram();
  if (!words.ok()) return invocation.Misused(std::string(words.status().message()));
  if (words->empty()) return invocation.Misused("say what to run: SERVICE PROGRAM");
  const auto app = ProjectName(invocation);
  if (!app.ok()) return invocation.Misused(std::string(app.status().message()));
  const auto tls = TlsToHosts(invocation);
  if (!tls.ok()) return invocation.Report(tls.status());
  const ParsedFlags& flags = invocation.flags();
  const auto seat = FindSeat(invocation, *app, invocation.arguments()[0], flags.Int("index"));
  if (!seat.ok()) return invocation.Report(seat.status());
  const bool terminal =
      invocation.in_is_terminal() && invocation.out_is_terminal() && !flags.Bool("no-tty");
  api::HostClient hosts(*tls);
  const auto program = hosts.Exec(seat->host, {.container = seat->container,
                                               .words = *words,
                                               .terminal = terminal,
                                               .input = true,
                                               .user = flags.String("user"),
                                               .directory = flags.String("workdir"),
                                               .environment = flags.List("env")});
  EndProcess(invocation, Converse(invocation, *program, terminal));
}

std::vector<FlagSpec> ExecFlags() {
  std::vector<FlagSpec> flags = ProgramFlags();
  flags.insert(flags.begin(), {.name = "index",
                               .kind = FlagSpec::Kind::kInt,
                               .value_name = "NUMBER",
                               .help = "which of the service's containers; 0: any",
                               .fallback = "0"});
  return WithProjectFlags(std::move(flags));
}

}  // namespace

std::vector<Command> ExecCommands() {
  return {{.name = "exec",
           .arguments = "SERVICE PROGRAM [ARGUMENT...]",
           .summary = "Run a program in a container, wherever that is",
           .details = "Its exit code is kvctl's. At a terminal the program has one, too.\n",
           .examples = "  kvctl exec db psql -U postgres\n  kvctl exec --index 2 web sh\n",
           .flags = ExecFlags(),
           .min_arguments = 1,
           .max_arguments = -1,
           .run = RunExec}};
}

}  // namespace keelson::kvctl
