// logs: print the logs of an application's containers, from all hosts.
#include "absl/time/clock.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/log_output.h"
#include "kvctl/apps/project_flags.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

ExitCode RunLogs(Invocation& invocation) {
  const auto app = ProjectName(invocation);
  if (!app.ok()) return Misused(invocation, app.status());
  const ParsedFlags& flags = invocation.flags();
  api::LogOptions options{.follow = flags.Bool("follow"), .tail = flags.Int("tail")};
  if (flags.Given("since")) {
    options.since = absl::ToUnixSeconds(absl::Now() - flags.Duration("since"));
  }
  const LogStyle style{.timestamps = flags.Bool("timestamps"),
                       .prefix = !flags.Bool("no-log-prefix")};
  if (flags.Bool("previous") && options.follow) {
    return invocation.Misused("--previous cannot be combined with --follow");
  }
  Session session(invocation);
  if (flags.Bool("previous")) {
    return ShowPreviousLogs(session, *app, invocation.arguments(), options, style);
  }
  return ShowLogs(session, *app, invocation.arguments(), options, style);
}

// `logs -f` follows, as in Docker, so --file has no short form here.
std::vector<FlagSpec> LogFlags(std::vector<FlagSpec> own) {
  std::vector<FlagSpec> flags = WithProjectFlags(std::move(own));
  for (FlagSpec& flag : flags) {
    if (flag.name == "file") flag.short_name.clear();
  }
  return flags;
}

}  // namespace

std::vector<Command> LogsCommands() {
  return {{.name = "logs",
           .arguments = "[SERVICE...]",
           .summary = "Print the logs of an application's containers",
           .details =
               "Merges the logs of all hosts by time. Logs on a lost host are reported on stderr.\n"
               "With -f it continues until Ctrl-C, also across updates.\n\n"
               "After a rollback, the output includes the containers that failed. Hosts keep the "
               "last 2,000\n"
               "lines of removed containers for three days; --previous prints those.\n",
           .examples = "  kvctl logs\n  kvctl logs -f --tail 20 web\n",
           .flags = LogFlags({{.name = "follow",
                               .help = "print new lines as they arrive",
                               .fallback = "false",
                               .short_name = "f"},
                              {.name = "previous",
                               .help = "print the logs of failed and replaced containers instead",
                               .fallback = "false"},
                              {.name = "tail",
                               .kind = Kind::kInt,
                               .value_name = "LINES",
                               .help = "print only the last lines of each container; 0 prints all",
                               .fallback = "0",
                               .short_name = "n"},
                              {.name = "since",
                               .kind = Kind::kDuration,
                               .value_name = "TIME",
                               .help = "print only lines younger than this: 10m",
                               .fallback = "0"},
                              {.name = "timestamps",
                               .help = "print the time of each line",
                               .fallback = "false",
                               .short_name = "t"},
                              {.name = "no-log-prefix",
                               .help = "omit the name of the container",
                               .fallback = "false"}}),
           .max_arguments = -1,
           .run = RunLogs}};
}

}  // namespace keelson::kvctl
