// cp: copy files from and to a container, on any host.
#include "cluster/control/tasks.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/copy_files.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {
namespace {

ExitCode RunCopy(Invocation& invocation) {
  const CopyEnd from = ParseCopyEnd(invocation.arguments()[0]);
  const CopyEnd to = ParseCopyEnd(invocation.arguments()[1]);
  if (from.owner.empty() == to.owner.empty()) {
    return invocation.Misused("one argument must be SERVICE:PATH, and the other a local path");
  }
  const auto app = ProjectName(invocation);
  if (!app.ok()) return Misused(invocation, app.status());
  Session session(invocation);
  const auto hosts = session.Hosts();
  if (!hosts.ok()) return invocation.Report(hosts.status());
  const bool to_host = !to.owner.empty();
  const CopyEnd& remote = to_host ? to : from;
  const auto task =
      control::FindTask(session.context(), {*app, remote.owner}, SlotOfIndex(invocation.flags()))
          .Get();
  if (!task.ok()) return invocation.Report(task.status());
  const absl::Status status =
      CopyFiles(invocation, **hosts,
                {.host = task->host,
                 .place = {.container = task->container, .path = remote.path},
                 .local = to_host ? from.path : to.path,
                 .to_host = to_host});
  return status.ok() ? kOk : invocation.Report(status);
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
       .flags = WithProjectFlags({IndexFlag()}),
       .min_arguments = 2,
       .max_arguments = 2,
       .run = RunCopy}};
}

}  // namespace keelson::kvctl
