// volume ls, rm, undelete, use, cp: the volumes of applications, on all hosts.
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/json.h"
#include "base/json_value.h"
#include "base/try.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/volumes/mirrors.h"
#include "cluster/control/volumes/volume_creation.h"
#include "cluster/control/volumes/volumes.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/copy_files.h"
#include "kvctl/apps/mirror_commands.h"
#include "kvctl/apps/mirror_output.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/session.h"
#include "kvctl/apps/trash_commands.h"

namespace keelson::kvctl {
namespace {

FlagSpec HostFlag() {
  return {.name = "host",
          .kind = FlagSpec::Kind::kString,
          .value_name = "HOST",
          .help = "host of the volume; required if several hosts have it"};
}

std::optional<std::string> SelectedHost(const Invocation& invocation) {
  const std::string& host = invocation.flags().String("host");
  return host.empty() ? std::nullopt : std::optional(host);
}

std::vector<std::string> UserNames(const control::VolumeCopy& volume) {
  std::vector<std::string> names;
  names.reserve(volume.users.size());
  for (const model::ServiceId& user : volume.users) names.push_back(user.ToString());
  return names;
}

const char* StateName(const control::VolumeCopy& volume) {
  constexpr const char* kNames[] = {"valid", "outdated", "missing"};
  return volume.incoming ? "incoming" : kNames[static_cast<size_t>(volume.state)];
}

std::string HostText(const control::VolumeCopy& volume) {
  if (!volume.agent) return volume.host + " (removed)";
  return volume.host + (volume.host_is_lost ? " (lost)" : "");
}

ExitCode RunVolumeLs(Invocation& invocation) {
  const Session session(invocation);
  if (invocation.flags().Bool("deleted")) return ListDeletedVolumes(session);
  KVCTL_TRY_VALUE(invocation, volumes, control::ListVolumes(session.context()).Get());
  Answer answer{.columns = {"VOLUME", "HOST", "USED BY", "KIND", "STATE", "SECOND COPY"}};
  const CopiesListing mirrors(session);
  JsonArray array;
  for (const control::VolumeCopy& volume : volumes) {
    const std::string kind(
        volume.record ? NamesOf(volume.record->kind)[static_cast<size_t>(volume.record->kind)]
                      : "");
    answer.rows.push_back({volume.name, HostText(volume), absl::StrJoin(UserNames(volume), ", "),
                           kind, StateName(volume), mirrors.Text(volume.name, volume.host)});
    absl::StrAppend(&answer.plain, volume.name, "\n");
    array.Raw(JsonObject()
                  .Text("volume", volume.name)
                  .Text("host", volume.host)
                  .Bool("host_is_live", !volume.host_is_lost)
                  .Raw("used_by", ToJson(JsonValue::Texts(UserNames(volume))))
                  .SomeText("kind", kind)
                  .Text("state", StateName(volume))
                  .Raw("mirror", mirrors.Json(volume.name, volume.host))
                  .Done());
  }
  answer.json = JsonObject().Raw("volumes", array.Done()).Done();
  invocation.writer().Show(answer);
  session.WarnIfStale();
  mirrors.PrintWarnings(invocation.err());
  return session.ListingExitCode();
}

ExitCode RunVolumeRm(Invocation& invocation) {
  const Session session(invocation);
  if (const auto code = RemoveIfMirrorCopy(session, SelectedHost(invocation))) return *code;
  KVCTL_TRY_VALUE(invocation, targets, FindRemovalTargets(session, SelectedHost(invocation)));
  KVCTL_TRY_VALUE(invocation, result,
                  control::RemoveVolumes(session.context(), targets.volumes,
                                         SelectedHost(invocation), DisposalOf(invocation))
                      .Get());
  if (!result.in_use) {
    const auto purged = control::PurgeFromTrash(session.context(), targets.deleted).Get();
    if (purged.ok()) NoteUnpurgedEntries(session, std::nullopt);
    return purged.ok() ? kOk : invocation.Report(purged.status());
  }
  if (result.in_use->state == control::VolumeCopy::State::kOutdated)
    return invocation.Misused(std::string(control::VolumeInUseError(*result.in_use).message()));
  return invocation.Misused(absl::StrCat(result.in_use->name, " is used by ",
                                         absl::StrJoin(UserNames(*result.in_use), ", "),
                                         "; run `kvctl down` first"));
}

ExitCode RunVolumeUndelete(Invocation& invocation) {
  return UndeleteVolumes(Session(invocation), SelectedHost(invocation));
}

ExitCode RunVolumeUse(Invocation& invocation) {
  Session session(invocation);
  if (const auto code = UseIfMirrored(session)) return *code;
  const std::vector<std::string>& words = invocation.arguments();
  const auto used = control::UseVolumeCopy(session.context(), words[0], words[1]).Get();
  return used.ok() ? kOk : invocation.Report(used.status());
}

ExitCode RunVolumeCreate(Invocation& invocation) {
  const auto project = LoadProject(invocation);
  KVCTL_PARSE_VALUE(invocation, package,
                    project.ok() ? compose::Pack(*project, *compose::DiskFiles(invocation.in()))
                                 : project.status());
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, created,
                  control::CreateVolume(session.context(),
                                        {std::move(package), invocation.arguments()[0],
                                         SlotOfIndex(invocation.flags()), SelectedHost(invocation)})
                      .Get());
  const auto& [name, host, valid_on] = created;
  invocation.out() << name << "\n";
  invocation.err() << "created on " << host << "; fill it with `kvctl volume cp --archive --host "
                   << host << " BACKUP/. " << name << ":.`\n";
  if (valid_on) {
    invocation.err() << "the copy on " << *valid_on << " stays the valid one until you run `kvctl "
                     << "volume use " << name << " " << host << "`\n";
  }
  return kOk;
}

// The name of a host path has a colon of its own: "shop/db/1:/srv/rows:.".
CopyEnd ParseVolumeEnd(const std::string& word) {
  const size_t slot_end = word.find(":/");
  const size_t name_end = word.find(':', slot_end + 1);
  const bool is_host_path = slot_end != std::string::npos && name_end != std::string::npos &&
                            word[0] != '.' && model::SlotId::Parse(word.substr(0, slot_end));
  if (!is_host_path) return ParseCopyEnd(word);
  return {.owner = word.substr(0, name_end), .path = word.substr(name_end + 1)};
}

absl::StatusOr<control::VolumeCopy> FindCopyForCp(const Session& session, const std::string& name) {
  const std::optional<std::string> host = SelectedHost(session.invocation());
  auto listed = control::FindVolume(session.context(), name, host).Get();
  if (!host || !absl::IsNotFound(listed.status())) return listed;
  KEELSON_TRY_VALUE(view, control::ReadCluster(session.context()).Get());
  control::VolumeCopy kept;
  kept.agent = control::AgentWithKeptImage(view, *host);
  if (!kept.agent) return listed;
  kept.name = name;
  kept.changeable = control::Refused(
      absl::FailedPreconditionError("the image that " + *host + " keeps can only be read"));
  return kept;
}

ExitCode RunVolumeCp(Invocation& invocation) {
  const CopyEnd from = ParseVolumeEnd(invocation.arguments()[0]);
  const CopyEnd to = ParseVolumeEnd(invocation.arguments()[1]);
  if (from.owner.empty() == to.owner.empty()) {
    return invocation.Misused("one argument must be VOLUME:PATH, and the other a local path");
  }
  const bool to_host = !to.owner.empty();
  const CopyEnd& remote = to_host ? to : from;
  Session session(invocation);
  KVCTL_TRY_VALUE(invocation, volume, FindCopyForCp(session, remote.owner));
  if (volume.state == model::VolumeCopy::State::kMissing) {
    return invocation.Report(control::Refused(
        absl::NotFoundError(absl::StrCat(HostText(volume), " no longer has ", volume.name))));
  }
  if (to_host && !volume.changeable.ok()) return invocation.Report(volume.changeable);
  KVCTL_TRY_VALUE(invocation, hosts, session.Hosts());
  const absl::Status status = CopyFiles(invocation, *hosts,
                                        {.host = volume.agent.value(),
                                         .place = {.volume = volume.name, .path = remote.path},
                                         .local = to_host ? from.path : to.path,
                                         .to_host = to_host,
                                         .archive = invocation.flags().Bool("archive")});
  return status.ok() ? kOk : invocation.Report(status);
}

Command VolumeCreateCommand() {
  FlagSpec host = HostFlag();
  host.help = "host of the volume; the default is the one on which its service would run";
  FlagSpec index = IndexFlag();
  index.help = "replica that owns an anonymous volume or a host path; 0 selects the first";
  return {
      .name = "volume create",
      .arguments = "VOLUME",
      .summary = "Create an empty volume of a project before its service starts",
      .details =
          R"(VOLUME is a name as `kvctl volume ls` shows it, or SERVICE:TARGET for any mount, including a VOLUME
of the service's image. Prints the name. Fill the volume with `kvctl volume cp`; the service then
starts on that host. If another host has the valid copy, the new one waits for `kvctl volume use`.
)",
      .examples =
          "  kvctl volume create shop_rows\n"
          "  kvctl volume create db:/var/lib/postgresql/data --host h2\n",
      .flags = WithProjectFlags({host, index}),
      .min_arguments = 1,
      .max_arguments = 1,
      .run = RunVolumeCreate};
}

Command VolumeRmCommand() {
  return {
      .name = "volume rm",
      .arguments = "VOLUME...",
      .summary = "Move volumes to the trash",
      .details =
          R"(Refuses volumes that a service uses. The data stays on its host for three days, or until the disk
needs the space. With --purge, VOLUME may also be an id from `kvctl volume ls --deleted`, or a name
that only the trash has. A host path is not deleted: the cluster only forgets that it holds data.
)",
      .examples =
          "  kvctl volume rm shop_rows\n  kvctl volume rm --purge shop_rows@20270131-030000.000\n",
      .flags = {HostFlag(), PurgeFlag()},
      .min_arguments = 1,
      .max_arguments = -1,
      .run = RunVolumeRm};
}

Command VolumeUndeleteCommand() {
  FlagSpec host = HostFlag();
  host.help = "search only the trash of this host";
  return {
      .name = "volume undelete",
      .arguments = "VOLUME...",
      .summary = "Bring volumes back from the trash",
      .details =
          R"(A name selects the data that was removed last; the next `kvctl up` starts on it. An id from `kvctl
volume ls --deleted` selects any entry, such as the data from before a restore. With an id, a volume
that has the name now goes to the trash in exchange; run `kvctl down SERVICE` first if it is in use.
)",
      .examples =
          "  kvctl volume undelete shop_rows\n  kvctl volume undelete "
          "shop_rows@20270131-030000.000\n",
      .flags = {host},
      .min_arguments = 1,
      .max_arguments = -1,
      .run = RunVolumeUndelete};
}

}  // namespace

std::vector<Command> VolumeCommands() {
  return {
      VolumeCreateCommand(),
      {.name = "volume ls",
       .summary = "List the volumes of applications, and which host has each",
       .details = "The list includes the directories of projects and the host paths that "
                  "containers write to.\n"
                  "A copy is outdated if another host has the valid one; no container starts "
                  "on it. A volume is\n"
                  "missing if its host has lost it or has left the cluster. A move is filling an "
                  "incoming copy.\n",
       .examples = "  kvctl volume ls\n  kvctl volume ls --deleted\n",
       .flags = {{.name = "deleted",
                  .help = "list the volumes in the trash instead",
                  .fallback = "false"}},
       .default_output = OutputFormat::kTable,
       .run = RunVolumeLs},
      VolumeRmCommand(),
      VolumeUndeleteCommand(),
      {.name = "volume use",
       .arguments = "VOLUME HOST",
       .summary = "Make the copy on a host the valid one",
       .details =
           "Use it after you have copied the data by hand, or to return to an outdated copy. The\n"
           "containers that use the volume move to that host, and the former copy becomes "
           "outdated.\n"
           "No data is copied or deleted. For a stale second copy it prints the age, and needs "
           "--force.\n",
       .examples = "  kvctl volume use shop_rows h2\n",
       .flags = {{.name = "force",
                  .help = "use a second copy that lacks writes",
                  .fallback = "false"}},
       .min_arguments = 2,
       .max_arguments = 2,
       .run = RunVolumeUse},
      {.name = "volume cp",
       .arguments = "FROM TO",
       .summary = "Copy files from or to a volume",
       .details = "One argument is VOLUME:PATH. The rules of `kvctl cp` apply.\n",
       .examples = "  kvctl volume cp shop_rows:. backup/\n"
                   "  kvctl volume cp --archive backup/. shop_rows:.\n"
                   "  kvctl volume cp --archive - shop/db/1:/srv/rows:. < backup.tar.gz\n",
       .flags = {HostFlag(),
                 {.name = "archive",
                  .help = "keep all owners and modes, also those of the volume's own directory",
                  .fallback = "false",
                  .short_name = "a"}},
       .min_arguments = 2,
       .max_arguments = 2,
       .run = RunVolumeCp}};
}

}  // namespace keelson::kvctl
