// cp: copy files from and to a container, on any host.
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/control/containers/containers.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/copy_files.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/session.h"
#include "kvctl/compose/verbs.h"

namespace keelson::kvctl {
namespace {

// Docker Compose copies from the first container of a service, but to all of them.
absl::StatusOr<std::vector<control::TaskLocation>> ContainersToCopy(const Session& session,
                                                                    const model::ServiceId& service,
                                                                    bool to_host) {
  const ParsedFlags& flags = session.invocation().flags();
  const std::optional<int64_t> slot = SlotOfIndex(flags);
  const bool all = to_host && !slot && (session.invocation().is_compose() || flags.Bool("all"));
  KEELSON_TRY_VALUE(containers,
                    control::ListContainers(session.context(), service.app, {service.name}).Get());
  std::vector<control::TaskLocation> tasks;
  absl::Status unreachable;
  for (const control::Container& one : containers) {
    if (one.task.slot.service != service && !flags.Bool("all")) continue;
    if (slot && one.task.slot.number != *slot) continue;
    unreachable.Update(one.unreachable);
    if (one.unreachable.ok() && (all || tasks.empty())) tasks.push_back(one.task);
  }
  if (!unreachable.ok() && (all || tasks.empty())) return unreachable;
  if (!tasks.empty()) return tasks;
  return control::Refused(absl::NotFoundError(
      absl::StrCat("no container of ", service.ToString(), " is available; `kvctl ps -p ",
                   service.app.str(), "` lists the containers")));
}

ExitCode RunCopy(Invocation& invocation) {
  const CopyEnd from = ParseCopyEnd(invocation.arguments()[0]);
  const CopyEnd to = ParseCopyEnd(invocation.arguments()[1]);
  if (from.owner.empty() == to.owner.empty()) {
    return invocation.Misused("one argument must be SERVICE:PATH, and the other a local path");
  }
  KVCTL_PARSE_VALUE(invocation, app, ProjectName(invocation));
  Session session(invocation);
  KVCTL_TRY_VALUE(invocation, hosts, session.Hosts());
  const bool to_host = !to.owner.empty();
  const CopyEnd& remote = to_host ? to : from;
  KVCTL_TRY_VALUE(invocation, tasks, ContainersToCopy(session, {app, remote.owner}, to_host));
  if (tasks.size() > 1 && from.path == "-") {
    return invocation.Misused("the standard input can go to only one container; add --index");
  }
  for (const control::TaskLocation& task : tasks) {
    KVCTL_TRY(invocation, CopyFiles(invocation, *hosts,
                                    {.host = task.host,
                                     .place = {.container = task.container, .path = remote.path},
                                     .local = to_host ? from.path : to.path,
                                     .to_host = to_host,
                                     .archive = invocation.flags().Bool("archive")}));
  }
  return kOk;
}

}  // namespace

std::vector<Command> CopyCommands() {
  return {
      {.name = "cp",
       .arguments = "FROM TO",
       .summary = "Copy files from or to a container on any host",
       .details =
           R"(One argument is SERVICE:PATH. As with `docker cp`, the source is copied into the target if that is a
directory, and otherwise gets its name. DIRECTORY/. means the contents, and - means a tar archive.
)",
       .examples = "  kvctl cp web:/etc/nginx/nginx.conf .\n"
                   "  kvctl cp ./seed.sql db:/tmp/\n"
                   "  kvctl cp web:/var/log - | tar t\n",
       .flags = WithProjectFlags(WithComposeFlags("cp", {})),
       .min_arguments = 2,
       .max_arguments = 2,
       .run = RunCopy}};
}

}  // namespace keelson::kvctl
