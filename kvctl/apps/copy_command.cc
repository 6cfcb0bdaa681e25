// cp: files from and to containers, wherever they run.
#include "absl/strings/str_cat.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/copy_files.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/seats.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

ExitCode RunCopy(Invocation& invocation) {
  const CopyEnd from = ParseCopyEnd(invocation.arguments()[0]);
  const CopyEnd to = ParseCopyEnd(invocation.arguments()[1]);
  if (from.owner.empty() == to.owner.empty()) {
    return invocation.Misused(
        "one of the two has to be SERVICE:PATH, and the other a path of this machine");
  }
  const auto app = ProjectName(invocation);
  if (!app.ok()) return invocation.Misused(std::string(app.status().message()));
  const auto tls = TlsToHosts(invocation);
  if (!tls.ok()) return invocation.Report(tls.status());
  const bool to_host = !to.owner.empty();
  const CopyEnd& there = to_host ? to : from;
  const auto seat = FindSeat(invocation, *app, there.owner, invocation.flags().Int("index"));
  if (!seat.ok()) return invocation.Report(seat.status());
  api::HostClient hosts(*tls);
  const absl::Status status =
      CopyFiles(invocation, hosts,
                {.host = seat->host,
                 .place = {.container = seat->container, .path = there.path},
                 .local = to_host ? from.path : to.path,
                 .to_host = to_host});
  return status.ok() ? kOk : invocation.Report(status);
}

}  // namespace

std::vector<Command> CopyCommands() {
  return {
      {.name = "cp",
       .arguments = "FROM TO",
       .summary = "Copy files from or to a container, wherever that is",
       .details =
           R"(One of the two is SERVICE:PATH. Into a directory that is there, and else under the new name, as
`docker cp` does; DIRECTORY/. is what the directory has in it, and - a tar archive.
)",
       .examples = "  kvctl cp web:/etc/nginx/nginx.conf .\n"
                   "  kvctl cp ./seed.sql db:/tmp/\n"
                   "  kvctl cp web:/var/log - | tar t\n",
       .flags = WithProjectFlags({{.name = "index",
                                   .kind = Kind::kInt,
                                   .value_name = "NUMBER",
                                   .help = "which of the service's containers; 0: any",
                                   .fallback = "0"}}),
       .min_arguments = 2,
       .max_arguments = 2,
       .run = RunCopy}};
}

}  // namespace keelson::kvctl
