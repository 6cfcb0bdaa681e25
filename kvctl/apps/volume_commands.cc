// volume ls, rm, cp: data of applications, on the hosts that have it.
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/json.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/copy_files.h"
#include "kvctl/apps/seats.h"
#include "kvctl/apps/volumes.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

FlagSpec HostFlag() {
  return {.name = "host",
          .kind = Kind::kString,
          .value_name = "HOST",
          .help = "the one on this host; needed where several have it"};
}

ExitCode RunVolumeLs(Invocation& invocation) {
  const auto view = ReadCluster(invocation.client());
  if (!view.ok()) return invocation.Report(view.status());
  Answer answer{.columns = {"VOLUME", "HOST", "USED BY"}};
  JsonArray array;
  for (const VolumeHome& home : VolumesOn(*view)) {
    const std::string host = home.host.name + (home.host_is_lost ? " (lost)" : "");
    answer.rows.push_back({home.name, host, absl::StrJoin(home.users, ", ")});
    absl::StrAppend(&answer.plain, home.name, "\n");
    array.Raw(JsonObject()
                  .Text("volume", home.name)
                  .Text("host", home.host.name)
                  .Bool("host_is_live", !home.host_is_lost)
                  .Raw("used_by", ToJson(JsonValue::Texts(home.users)))
                  .Done());
  }
  answer.json = JsonObject().Raw("volumes", array.Done()).Done();
  invocation.writer().Show(answer);
  return kOk;
}

// The one that is meant; the failure says which there are.
absl::StatusOr<VolumeHome> FindVolume(const Invocation& invocation, const std::string& name) {
  const auto view = ReadCluster(invocation.client());
  if (!view.ok()) return view.status();
  const std::string& host = invocation.flags().String("host");
  std::vector<VolumeHome> found;
  std::vector<std::string> hosts;
  for (VolumeHome& home : VolumesOn(*view)) {
    if (home.name != name || (!host.empty() && home.host.name != host)) continue;
    hosts.push_back(home.host.name);
    found.push_back(std::move(home));
  }
  if (found.size() == 1) return found[0];
  return client::WithOutcome(
      found.empty() ? absl::NotFoundError(absl::StrCat("there is no volume ", name,
                                                       "; `kvctl volume ls` lists them"))
                    : absl::FailedPreconditionError(absl::StrCat(
                          name, " is on ", absl::StrJoin(hosts, ", "), ": say which with --host")),
      client::Outcome::kFailed);
}

ExitCode RunRm(Invocation& invocation) {
  std::vector<VolumeHome> volumes;
  for (const std::string& name : invocation.arguments()) {
    const auto home = FindVolume(invocation, name);
    if (!home.ok()) return invocation.Report(home.status());
    if (!home->users.empty()) {
      return invocation.Misused(absl::StrCat(name, " is used by ", absl::StrJoin(home->users, ", "),
                                             ": `kvctl down` first"));
    }
    volumes.push_back(*home);
  }
  const absl::Status status = RemoveVolumes(invocation, volumes);
  return status.ok() ? kOk : invocation.Report(status);
}

ExitCode RunCp(Invocation& invocation) {
  const CopyEnd from = ParseCopyEnd(invocation.arguments()[0]);
  const CopyEnd to = ParseCopyEnd(invocation.arguments()[1]);
  if (from.owner.empty() == to.owner.empty()) {
    return invocation.Misused(
        "one of the two has to be VOLUME:PATH, and the other a path of this machine");
  }
  const bool to_host = !to.owner.empty();
  const CopyEnd& there = to_host ? to : from;
  const auto home = FindVolume(invocation, there.owner);
  if (!home.ok()) return invocation.Report(home.status());
  const auto tls = TlsToHosts(invocation);
  if (!tls.ok()) return invocation.Report(tls.status());
  api::HostClient hosts(*tls);
  const absl::Status status = CopyFiles(invocation, hosts,
                                        {.host = home->host,
                                         .place = {.volume = home->name, .path = there.path},
                                         .local = to_host ? from.path : to.path,
                                         .to_host = to_host});
  return status.ok() ? kOk : invocation.Report(status);
}

}  // namespace

std::vector<Command> VolumeCommands() {
  return {{.name = "volume ls",
           .arguments = "",
           .summary = "List the volumes of applications, and which host has each",
           .details = "Also directories that are data.\n",
           .examples = "  kvctl volume ls\n",
           .default_output = OutputFormat::kTable,
           .run = RunVolumeLs},
          {.name = "volume rm",
           .arguments = "VOLUME...",
           .summary = "Remove volumes with all that is in them",
           .details = "Only such as no service uses.\n",
           .examples = "  kvctl volume rm shop_rows\n",
           .flags = {HostFlag()},
           .min_arguments = 1,
           .max_arguments = -1,
           .run = RunRm},
          {.name = "volume cp",
           .arguments = "FROM TO",
           .summary = "Copy files from or to a volume",
           .details = "One of the two is VOLUME:PATH. It goes as with `kvctl cp`.\n",
           .examples = "  kvctl volume cp shop_rows:. backup/\n"
                       "  kvctl volume cp backup/. shop_rows:.\n",
           .flags = {HostFlag()},
           .min_arguments = 2,
           .max_arguments = 2,
           .run = RunCp}};
}

}  // namespace keelson::kvctl
