// The verbs that create, start, stop and remove containers.
#include <utility>

#include "kvctl/compose/verb_rows.h"

namespace keelson::kvctl::rows {
namespace {

FlagSpec WaitTimeout() {
  return Number("wait-timeout", "SECONDS", "fail if the services are not ready after this time");
}

FlagSpec RemoveOrphans() {
  return Switch(
      "remove-orphans",
      "also remove the services that the file lacks; under `kvctl compose`, ended jobs too");
}

FlagSpec Pull() {
  return Choice("pull", {"always", "missing", "never", "build", "policy"},
                "overrides `pull_policy`");
}

std::vector<FlagSpec> CreateFlags() {
  return {
      Switch("build", "rebuild the images of services with a `build`"),
      Switch("no-build", "build no image, even if no host has it"),
      Pull(),
      Switch("quiet-pull", "omit the progress of transfers"),
      Switch("force-recreate", "replace the containers even if nothing has changed"),
      Switch("no-recreate", "leave the services that are already deployed as they are"),
      RemoveOrphans(),
      Values("scale", "SERVICE=NUMBER", "number of replicas; overrides the compose file"),
      Alias(
          Switch("yes,y",
                 "do not ask; `kvctl compose` also recreates a changed volume, through the trash"),
          "y")};
}

std::vector<FlagSpec> UpFlags() {
  std::vector<FlagSpec> flags = {
      Switch("detach,d", "return when the containers have started"),
      Switch("wait", "return when the services are ready"),
      WaitTimeout(),
      Switch("abort-on-container-exit", "follow the logs, and stop all services when one exits"),
      Switch("abort-on-container-failure", "the same, but only if its exit code is not 0"),
      Value("exit-code-from", "SERVICE",
            "exit with this service's code; implies --abort-on-container-exit"),
      Values("attach", "SERVICE", "print only the logs of this service"),
      Values("no-attach", "SERVICE", "do not print the logs of this service"),
      Switch("attach-dependencies", "also print the logs of dependencies"),
      Switch("no-color", "do not colour the prefixes of logs"),
      Switch("no-log-prefix", "omit the name of the container"),
      Switch("timestamps", "print the time of each line"),
      Number("timeout,t", "SECONDS", "grace period of the stop that ends a run in the foreground"),
      Switch("no-deps", "do not change or start dependencies"),
      Switch("always-recreate-deps", "also replace the containers of dependencies"),
      Switch("no-start", "create the containers, and do not start them"),
      Switch("renew-anon-volumes,V", "replace the containers, and delete their anonymous volumes"),
      Switch("quiet-build", "omit the output of builds"),
      Refuse(Switch("menu", "there is no interactive menu; omit the flag")),
      Refuse(Switch("watch,w", "files are not watched; run `up --build` after a change"))};
  for (FlagSpec& flag : CreateFlags()) flags.push_back(std::move(flag));
  return flags;
}

std::vector<FlagSpec> RunFlags() {
  return {
      Switch("detach,d", "print the name of the job, and do not wait for its end"),
      Switch("rm", "remove the container when it exits"),
      Switch("no-deps", "do not start dependencies"),
      Value("name", "NAME", "name of the container"),
      Value("entrypoint", "COMMAND", "overrides the entrypoint of the image"),
      Values("env,e", "NAME[=VALUE]", "set an environment variable"),
      Values("env-from-file", "FILE", "set the environment variables of this file"),
      Alias(Values("label,l", "NAME=VALUE", "set a label"), "labels"),
      Value("user,u", "USER", "user that runs the program"),
      Value("workdir,w", "DIRECTORY", "working directory of the program"),
      Alias(Values("volume,v", "SOURCE:TARGET", "add a mount, as in the compose file"), "volumes"),
      Values("publish,p", "PORT:TARGET", "publish a port on the container's host"),
      Switch("service-ports,P", "publish the service's ports on the container's host"),
      Switch("use-aliases", "give the container the service's names in its networks"),
      Values("cap-add", "CAPABILITY", "add a Linux capability"),
      Values("cap-drop", "CAPABILITY", "drop a Linux capability"),
      OnByDefault(Switch("interactive,i", "pass the standard input on, unless set to false")),
      Hidden(OnByDefault(Switch("tty,t", "allocate a terminal if kvctl has one"))),
      Alias(Switch("no-tty,T", "do not allocate a terminal"), "no-TTY"),
      Switch("build", "rebuild the images first"),
      Pull(),
      Switch("quiet,q", "omit all progress"),
      Switch("quiet-build", "omit the output of builds"),
      Switch("quiet-pull", "omit the progress of transfers"),
      RemoveOrphans()};
}

std::vector<ComposeVerb> StartingVerbs() {
  return {{.name = "up",
           .arguments = "[SERVICE...]",
           .summary = "Deploy and start services, and follow their logs",
           .note = "Ctrl-C stops the services. A failed release is not rolled back. Old and new "
                   "containers of a service overlap if they can, as with `kvctl up`.",
           .flags = UpFlags(),
           .dry_run = ComposeVerb::DryRun::kPlan},
          {.name = "create",
           .arguments = "[SERVICE...]",
           .summary = "Deploy services without starting them",
           .note = "A container that needs another one, a lock or a template is created at its "
                   "first start.",
           .flags = CreateFlags(),
           .dry_run = ComposeVerb::DryRun::kPlan},
          {.name = "run",
           .arguments = "SERVICE [PROGRAM ARGUMENT...]",
           .summary = "Run a program once, after starting the service's dependencies",
           .note = "The container runs on a host of the cluster, so what it writes to a mounted "
                   "directory stays on that host.",
           .flags = RunFlags(),
           .min_arguments = 1,
           .runs_program = true},
          {.name = "start",
           .arguments = "[SERVICE...]",
           .summary = "Start services and their dependencies",
           .flags = {Switch("wait", "return when the services are ready"), WaitTimeout()}},
          {.name = "restart",
           .arguments = "[SERVICE...]",
           .summary = "Stop services and start the same containers again",
           .note = "`kvctl restart` replaces the containers instead, without downtime.",
           .flags = {Timeout(),
                     Switch("no-deps", "do not restart the dependents that have `restart: true`")}},
          {.name = "scale",
           .arguments = "SERVICE=NUMBER...",
           .summary = "Deploy services with a number of replicas",
           .flags = {Switch("no-deps", "do not change or start dependencies")},
           .min_arguments = 1}};
}

std::vector<ComposeVerb> StoppingVerbs() {
  return {
      {.name = "stop",
       .arguments = "[SERVICE...]",
       .summary = "Stop services, and keep their containers",
       .flags = {Timeout()}},
      {.name = "kill",
       .arguments = "[SERVICE...]",
       .summary = "Send a signal to the containers of services",
       .note = "After SIGKILL, a service stays stopped until the next `start` or `up`.",
       .flags = {Value("signal,s", "SIGNAL", "signal to send", "SIGKILL"),
                 Switch("remove-orphans", "include the services that the file no longer has")}},
      {.name = "pause", .arguments = "[SERVICE...]", .summary = "Freeze the processes of services"},
      {.name = "unpause", .arguments = "[SERVICE...]", .summary = "Let paused services continue"},
      {.name = "rm",
       .arguments = "[SERVICE...]",
       .summary = "Remove the containers of stopped services, and jobs that have ended",
       .note = "Without --volumes, the next container gets the same anonymous volumes.",
       .flags = {Switch("force,f", "do not ask for confirmation"),
                 Switch("stop,s", "stop the services first"),
                 Switch("volumes,v", "also delete their anonymous volumes"),
                 Hidden(Switch("all,a", "include jobs, which is always so"))}},
      {.name = "down",
       .arguments = "[SERVICE...]",
       .summary = "Stop services and remove their containers",
       .flags = {Alias(Switch("volumes,v", "also delete their named and anonymous volumes"),
                       "volume"),
                 Timeout(),
                 Choice("rmi", {"all", "local"},
                        "also remove their images; local: only those without an `image` key"),
                 RemoveOrphans()}},
      {.name = "wait",
       .arguments = "SERVICE...",
       .summary = "Wait until the containers of services exit, and exit with the last code",
       .note = "A container that has already exited counts, too.",
       .flags = {Switch("down-project", "remove the application afterwards")},
       .min_arguments = 1}};
}

}  // namespace

std::vector<ComposeVerb> LifecycleVerbs() {
  std::vector<ComposeVerb> verbs = StartingVerbs();
  for (ComposeVerb& verb : StoppingVerbs()) verbs.push_back(std::move(verb));
  return verbs;
}

}  // namespace keelson::kvctl::rows
