// The verbs that list containers, or reach into them.
#include <utility>

#include "kvctl/compose/verb_rows.h"

namespace keelson::kvctl::rows {
namespace {

constexpr auto kReadsOnly = ComposeVerb::DryRun::kSame;

std::vector<ComposeVerb> ListingVerbs() {
  return {
      {.name = "ps",
       .arguments = "[SERVICE...]",
       .summary = "List containers",
       .note = "The field `Host` names the host whose engine knows the id. A container whose host "
               "does not respond has the state `unknown`.",
       .flags = {Switch("all,a", "include containers that do not run, and jobs"),
                 Switch("quiet,q", "print only the ids"),
                 Switch("services", "print only the names of the services"), Format(),
                 Values("status", "STATE", "list only containers in this state, such as exited"),
                 Value("filter", "status=STATE", "same as --status"),
                 Switch("no-trunc", "do not shorten ids and commands"),
                 OnByDefault(Switch("orphans", "if false, omit services that the file lacks"))},
       .dry_run = kReadsOnly},
      {.name = "ls",
       .summary = "List the applications that have running containers",
       .note = "The cluster does not know the paths of compose files, so `ConfigFiles` is empty.",
       .flags = {Switch("all,a", "include the applications without running containers"),
                 Switch("quiet,q", "print only the names"),
                 Values("filter", "name=PATTERN", "list only names that match the expression"),
                 Choice("format", {"table", "json"}, "format of the output")},
       .max_arguments = 0,
       .dry_run = kReadsOnly},
      {.name = "images",
       .arguments = "[SERVICE...]",
       .summary = "List the images of an application's containers",
       .flags = {Switch("quiet,q", "print only the ids"),
                 Choice("format", {"table", "json"}, "format of the output")},
       .dry_run = kReadsOnly},
      {.name = "port",
       .arguments = "SERVICE PORT",
       .summary = "Print the address at which a port of a service is published",
       .note = "The address is that of the container's host, where Compose prints 0.0.0.0.",
       .flags = {Index(), Value("protocol", "PROTOCOL", "tcp or udp", "tcp")},
       .min_arguments = 2,
       .max_arguments = 2,
       .dry_run = kReadsOnly},
      {.name = "volumes",
       .arguments = "[SERVICE...]",
       .summary = "List the named volumes of an application",
       .flags = {Switch("quiet,q", "print only the names"), Format()},
       .dry_run = kReadsOnly}};
}

std::vector<ComposeVerb> WatchingVerbs() {
  return {{.name = "logs",
           .arguments = "[SERVICE...]",
           .summary = "Print the logs of containers",
           .flags = {Switch("follow,f", "print new lines as they arrive"),
                     Value("tail,n", "LINES", "print only the last lines of each container", "all"),
                     Value("since", "TIME", "print only later lines: 10m, or 2030-01-02T13:23:37Z"),
                     Value("until", "TIME", "print only earlier lines; not with --follow"), Index(),
                     Switch("timestamps,t", "print the time of each line"),
                     Switch("no-color", "do not colour the prefixes"),
                     Switch("no-log-prefix", "omit the name of the container")},
           .dry_run = kReadsOnly},
          {.name = "events",
           .arguments = "[SERVICE...]",
           .summary = "Print the engines' events of an application's containers",
           .note = "Covers the hosts that are live when the command starts.",
           .flags = {Switch("json", "print one JSON object for each event"),
                     Value("since", "TIME", "begin with past events: 10m, or 2030-01-02T13:23:37Z"),
                     Value("until", "TIME", "end at this time")},
           .dry_run = kReadsOnly},
          {.name = "top",
           .arguments = "[SERVICE...]",
           .summary = "List the processes of containers",
           .dry_run = kReadsOnly},
          {.name = "stats",
           .arguments = "[SERVICE]",
           .summary = "Show the resource usage of each container, until Ctrl-C",
           .note = "`kvctl stats` shows the sums for each service.",
           .flags = {Switch("all,a", "include containers that do not run"), Format(),
                     Switch("no-stream", "print one measurement, and exit"),
                     Switch("no-trunc", "do not shorten ids")},
           .max_arguments = 1,
           .dry_run = kReadsOnly}};
}

std::vector<ComposeVerb> EnteringVerbs() {
  return {
      {.name = "exec",
       .arguments = "SERVICE PROGRAM [ARGUMENT...]",
       .summary = "Run a program in a running container",
       .flags = {Switch("detach,d", "start the program, and do not wait for it"), Index(),
                 Values("env,e", "NAME[=VALUE]", "set an environment variable"),
                 Value("user,u", "USER", "user that runs the program"),
                 Value("workdir,w", "DIRECTORY", "working directory of the program"),
                 Alias(Switch("no-tty,T", "do not allocate a terminal"), "no-TTY"),
                 Hidden(OnByDefault(Switch("interactive,i", "pass the standard input on"))),
                 Hidden(OnByDefault(Switch("tty,t", "allocate a terminal if kvctl has one"))),
                 Refuse(Switch("privileged",
                               "the permission to exec does not include control of the host; use "
                               "`run --cap-add`, or `privileged` in the compose file"))},
       .min_arguments = 2,
       .runs_program = true},
      {.name = "cp",
       .arguments = "FROM TO",
       .summary = "Copy files from a container, or to all containers of a service",
       .flags = {Index(),
                 Switch("all", "copy to all containers, including the jobs of the service"),
                 Switch("archive,a", "keep the owners of the files"),
                 Refuse(Switch("follow-link,L",
                               "links are copied as links; name the target, which `readlink -f` "
                               "prints"))},
       .min_arguments = 2,
       .max_arguments = 2},
      {.name = "export",
       .arguments = "SERVICE",
       .summary = "Write the file system of a container as a tar archive",
       .flags = {Index(), Alias(Value("output-file,o", "FILE", "write to FILE"), "output")},
       .min_arguments = 1,
       .max_arguments = 1},
      {.name = "attach",
       .summary = "Connect to the main process of a container",
       .refusal = "a service's container can be replaced or moved at any time, which would end the "
                  "session; use `logs -f SERVICE` for its output, or `run SERVICE` for an "
                  "interactive one"},
      {.name = "commit",
       .summary = "Create an image from a container",
       .refusal = "the image would exist only on one host; use `export SERVICE | docker import - "
                  "NAME`"}};
}

}  // namespace

std::vector<ComposeVerb> ContainerVerbs() {
  std::vector<ComposeVerb> verbs;
  for (const auto part : {ListingVerbs, WatchingVerbs, EnteringVerbs}) {
    for (ComposeVerb& verb : part()) verbs.push_back(std::move(verb));
  }
  return verbs;
}

}  // namespace keelson::kvctl::rows
