// up: the compose files of a project become what the cluster runs.
#include <iterator>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "kvctl/apps/application_store.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/files_upload.h"
#include "kvctl/apps/image_preparation.h"
#include "kvctl/apps/log_follower.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/project_package.h"
#include "kvctl/apps/rollout_watch.h"
#include "kvctl/apps/scales.h"
#include "kvctl/apps/secret_sealing.h"
#include "kvctl/apps/take_over.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

// Stores the application and what it needs; nothing of it before all is there.
absl::StatusOr<model::Wanted> Store(Invocation& invocation, NamedPackage* named,
                                    const std::map<std::string, int64_t>& scale) {
  const auto stored = ReadApplication(invocation.client().kv(), named->name);
  if (!stored.ok()) return stored.status();
  compose::Package& package = named->package;
  if (const absl::Status sealed = SealSecrets(invocation, &package); !sealed.ok()) return sealed;
  package.application =
      OnlyNamed(package.application, invocation.arguments(), stored->application());
  const auto view = ReadCluster(invocation.client(), named->name);
  if (!view.ok()) return view.status();
  absl::Status ready = PrepareImages(invocation, *view, Preparation::kBuildAndPull, &package);
  if (ready.ok()) ready = UploadFiles(invocation, package.files);
  // What the cluster has run already it has taken over.
  if (ready.ok() && stored->releases.empty()) {
    ready = TakeOver(invocation, *view, named->name, invocation.flags().Bool("take-over"));
  }
  if (!ready.ok()) return ready;
  return ChangeApplication(invocation, named->name, &package.application,
                           [&](model::Wanted& wanted, const StoredApplication&) {
                             wanted.stopped = false;
                             wanted.stopped_services.clear();
                             wanted.paused = false;
                             wanted.scale = scale;
                             wanted.new_volumes = invocation.flags().List("new-volume");
                           });
}

ExitCode RunUp(Invocation& invocation) {
  auto named = LoadPackage(invocation);
  if (!named.ok()) return invocation.Misused(std::string(named.status().message()));
  const auto scale = ParseScales(invocation.flags().List("scale"));
  if (!scale.ok()) return invocation.Misused(std::string(scale.status().message()));
  const auto wanted = Store(invocation, &*named, *scale);
  if (!wanted.ok()) return ReportStore(invocation, wanted.status());
  const std::string& app = named->name;
  if (invocation.flags().Bool("detach")) {
    invocation.out() << app << ": release " << wanted->release << " is on its way\n";
    return kOk;
  }
  const ExitCode code = FollowRollout(invocation, app, *wanted);
  if (code != kOk) return code;
  invocation.out() << app << ": release " << wanted->release << " runs\n";
  return invocation.flags().Bool("attach") ? ShowLogs(invocation, app, {}, {.follow = true}) : kOk;
}

std::vector<FlagSpec> UpFlags() {
  std::vector<FlagSpec> flags = WithProjectFlags(
      {{.name = "detach", .help = "don't wait", .fallback = "false", .short_name = "d"},
       {.name = "attach",
        .help = "afterwards print what the containers say, until Ctrl-C, which leaves them running",
        .fallback = "false"},
       {.name = "scale",
        .kind = Kind::kWords,
        .value_name = "SERVICE=NUMBER",
        .help = "run so many of a service, whatever the file says"},
       {.name = "new-volume",
        .kind = Kind::kWords,
        .value_name = "VOLUME",
        .help = "let this volume begin empty on another host than the one that has it"},
       {.name = "take-over",
        .help = "replace the containers that Docker Compose runs of this project on the hosts",
        .fallback = "false"},
       TakenFlag("remove-orphans", Kind::kBool, "true"),
       TakenFlag("wait", Kind::kBool, "true")});
  std::vector<FlagSpec> of_images = ImageFlags();
  flags.insert(flags.end(), std::make_move_iterator(of_images.begin()),
               std::make_move_iterator(of_images.end()));
  return flags;
}

}  // namespace

std::vector<Command> UpCommands() {
  return {
      {.name = "up",
       .arguments = "[SERVICE...]",
       .summary = "Run what a compose file says, on the hosts of the cluster",
       .details =
           R"(Takes the compose file of this directory as it is. The services go to the hosts with the most room,
reach each other by name, and are replaced when a host is lost. Files beside the compose file
travel along. With names only those services and what they depend on change.

Waits until all services are ready and exits with 0; if one fails, what ran before comes back, and
it exits with 1. Ctrl-C leaves everything running. Run it again after a change: only what differs
is replaced, without an interruption where two containers of a service may run side by side.
)",
       .examples = R"(  kvctl up
  kvctl up -f compose.yaml -f prod.yaml -p shop
  kvctl up --scale web=3 -d
)",
       .flags = UpFlags(),
       .max_arguments = -1,
       .run = RunUp}};
}

}  // namespace keelson::kvctl
