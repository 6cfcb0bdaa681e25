// logs: what the containers of an application have printed, from all hosts together.
#include "absl/time/clock.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/log_follower.h"
#include "kvctl/apps/project_flags.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

ExitCode RunLogs(Invocation& invocation) {
  const auto app = ProjectName(invocation);
  if (!app.ok()) return invocation.Misused(std::string(app.status().message()));
  const ParsedFlags& flags = invocation.flags();
  api::LogOptions options{.follow = flags.Bool("follow"), .tail = flags.Int("tail")};
  if (flags.Given("since")) {
    options.since = absl::ToUnixSeconds(absl::Now() - flags.Duration("since"));
  }
  const LogStyle style{flags.Bool("timestamps"), flags.Bool("no-log-prefix")};
  return ShowLogs(invocation, *app, invocation.arguments(), options, style);
}

// As everybody types it: `logs -f` follows, and --file has no short form here.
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
           .summary = "Print what the containers of an application say",
           .details = "From all hosts, by time. A host that is lost costs one line on stderr.\n"
                      "With -f it goes on, also over an update, until Ctrl-C.\n",
           .examples = "  kvctl logs\n  kvctl logs -f --tail 20 web\n",
           .flags = LogFlags(
               {{.name = "follow",
                 .help = "go on with what comes",
                 .fallback = "false",
                 .short_name = "f"},
                {.name = "tail",
                 .kind = Kind::kInt,
                 .value_name = "LINES",
                 .help = "only the last ones of each container; 0: all",
                 .fallback = "0",
                 .short_name = "n"},
                {.name = "since",
                 .kind = Kind::kDuration,
                 .value_name = "TIME",
                 .help = "only of the last minutes, say",
                 .fallback = "0"},
                {.name = "timestamps",
                 .help = "with the time of each line",
                 .fallback = "false",
                 .short_name = "t"},
                {.name = "no-log-prefix", .help = "the lines alone", .fallback = "false"}}),
           .max_arguments = -1,
           .run = RunLogs}};
}

}  // namespace keelson::kvctl
