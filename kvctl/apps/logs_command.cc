// logs: print the logs of an application's containers, from all hosts.
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/time/clock.h"
#include "base/try.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/log_output.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/target.h"
#include "kvctl/apps/verbs.h"
#include "kvctl/compose/records.h"

namespace keelson::kvctl {
namespace {

// Returns nothing if the flags ask for no line at all.
absl::StatusOr<std::optional<api::LogOptions>> LogOptionsOf(const Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  api::LogOptions options{.follow = flags.Bool("follow")};
  if (options.follow && (flags.IsOn("previous") || flags.Given("until"))) {
    return absl::InvalidArgumentError("--previous and --until cannot be combined with --follow");
  }
  if (flags.IsOn("access") && (flags.IsOn("previous") || flags.Given("index")))
    return absl::InvalidArgumentError("--previous and --index cannot be combined with --access");
  if (flags.IsOn("access") && flags.Given("output") && flags.String("output") != "simple")
    return absl::InvalidArgumentError("the access log has only one format; leave out -o");
  if (!flags.String("since").empty()) {
    KEELSON_TRY_VALUE(since, ParseMoment(flags.String("since"), absl::Now()));
    options.since = absl::ToUnixSeconds(since);
  }
  const std::string& tail = flags.String("tail");
  if (tail != "all" && !absl::SimpleAtoi(tail, &options.tail)) {
    return absl::InvalidArgumentError("--tail: give a number of lines, or all");
  }
  // To kvctl's own `logs`, 0 means all lines.
  if (tail == "all" || options.tail != 0 || !invocation.is_compose()) return options;
  if (!options.follow) return std::nullopt;
  options.since = absl::ToUnixSeconds(absl::Now());
  return options;
}

}  // namespace

absl::StatusOr<int> Logs(Session& session) {
  const Invocation& invocation = session.invocation();
  const ParsedFlags& flags = invocation.flags();
  KEELSON_TRY_VALUE(options, LogOptionsOf(invocation));
  LogStyle style = LogStyleOf(invocation);
  style.slot = SlotOfIndex(flags);
  if (!flags.String("until").empty()) {
    KEELSON_TRY_VALUE(until, ParseMoment(flags.String("until"), absl::Now()));
    style.until = until;
  }
  if (!invocation.is_compose()) {
    const auto app = ProjectName(invocation);
    if (!app.ok()) return absl::InvalidArgumentError(app.status().message());
    if (flags.Bool("access")) options->access = {app->str(), invocation.arguments()};
    const auto show = flags.Bool("previous") ? ShowPreviousLogs : ShowLogs;
    return show(session, *app, invocation.arguments(), *options, style);
  }
  const auto target = FindTarget(session, invocation.arguments());
  if (!target.ok() || !target->deployed || !options) return CodeOf(target.status());
  // To Docker Compose, a service without containers is no error.
  std::vector<std::string> services = target->services();
  // A service that is deployed later joins the output.
  if (options->follow && target->named.empty() && !target->project) services.clear();
  if (options->follow) return ShowLogs(session, target->app, services, *options, style);
  std::erase_if(services, [&](const std::string& name) {
    return !target->deployed->services.contains(name) && !absl::StrContains(name, "-run-");
  });
  return services.empty() ? kOk : ShowLogs(session, target->app, services, *options, style);
}

std::vector<Command> LogsCommands() {
  return {
      {.name = "logs",
       .arguments = "[SERVICE...]",
       .summary = "Print the logs of an application's containers",
       .details =
           "Merges the logs of all hosts by time. If a log cannot be read, as on a lost host, the\n"
           "command prints the others, names it on stderr, and exits with 1.\n"
           "With -f it continues until Ctrl-C, also across restarts and updates.\n\n"
           "After a rollback, the output includes the containers that failed. Hosts keep the "
           "last 2,000\n"
           "lines of removed containers for three days; --previous prints those.\n",
       .examples =
           "  kvctl logs\n  kvctl logs -f --tail 20 web\n  kvctl logs --access -t --since 1h\n",
       .flags = WithProjectFlags(WithComposeFlags(
           "logs", {{.name = "previous",
                     .help = "print the logs of failed and replaced containers instead",
                     .fallback = "false"},
                    {.name = "access",
                     .help = "print the requests to the application's routes instead",
                     .fallback = "false"}})),
       .max_arguments = -1,
       .run = RunVerb<Logs>}};
}

}  // namespace keelson::kvctl
