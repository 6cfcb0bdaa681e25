#include "kvctl/apps/trash_commands.h"

#include <ostream>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "cluster/control/volumes/volumes.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

std::string TrashTime(model::Millis time) {
  return absl::FormatTime("%Y-%m-%d %H:%M UTC", absl::FromUnixMillis(time), absl::UTCTimeZone());
}

}  // namespace

FlagSpec PurgeFlag() {
  return {.name = "purge",
          .help = "delete the data at once, instead of moving it to the trash",
          .fallback = "false"};
}

control::Disposal DisposalOf(const Invocation& invocation) {
  if (invocation.flags().IsOn("purge")) return control::Disposal::kPurge;
  // Scripts that are older than the trash rely on the removal.
  const bool is_attended = invocation.in_is_terminal() && invocation.err_is_terminal();
  return is_attended ? control::Disposal::kTrashOrRefuse : control::Disposal::kTrash;
}

ExitCode ListDeletedVolumes(const Session& session) {
  Invocation& invocation = session.invocation();
  KVCTL_TRY_VALUE(invocation, listing, control::ListTrash(session.context(), std::nullopt).Get());
  Answer answer{.columns = {"ID", "APPLICATION", "HOST", "CAUSE", "SIZE", "KEPT UNTIL"}};
  JsonArray array;
  for (const control::TrashedCopy& entry : listing.entries) {
    const std::string cause(NamesOf(entry.cause)[static_cast<size_t>(entry.cause)]);
    const int64_t bytes = entry.bytes.value_or(0);
    answer.rows.push_back({entry.id(), entry.app, entry.host.name, cause, HumanBytes(bytes),
                           TrashTime(entry.expires)});
    absl::StrAppend(&answer.plain, entry.id(), "\n");
    array.Raw(JsonObject()
                  .Text("id", entry.id())
                  .Text("volume", entry.name)
                  .Text("host", entry.host.name)
                  .SomeText("application", entry.app)
                  .Text("cause", cause)
                  .Int("bytes", bytes)
                  .Int("deleted", entry.deleted)
                  .Int("expires", entry.expires)
                  .Done());
  }
  answer.json = JsonObject().Raw("deleted", array.Done()).Done();
  invocation.writer().Show(answer);
  for (const auto& [host, error] : listing.unreachable)
    invocation.err() << "the list lacks the trash of " << host << ": " << error.message() << "\n";
  session.WarnIfStale();
  return listing.unreachable.empty() ? session.ListingExitCode() : kFailed;
}

ExitCode UndeleteVolumes(const Session& session, const std::optional<std::string>& host) {
  const Invocation& invocation = session.invocation();
  std::set<std::string> names;
  for (const std::string& word : invocation.arguments()) {
    const auto [name, is_new] = names.insert(word.substr(0, word.find('@')));
    if (!is_new) return invocation.Misused("name only one entry of " + *name);
  }
  for (const std::string& word : invocation.arguments()) {
    KVCTL_TRY_VALUE(invocation, undeleted,
                    control::UndeleteVolume(session.context(), word, host).Get());
    for (const control::TrashedCopy& entry : undeleted.entries) {
      invocation.out() << entry.name << " is back on " << entry.host.name << " with the "
                       << HumanBytes(entry.bytes.value_or(0)) << " that were deleted at "
                       << TrashTime(entry.deleted) << "\n";
    }
    if (undeleted.others > 0)
      invocation.err() << "the trash also has older data of " << word
                       << "; see `kvctl volume ls --deleted`\n";
  }
  return kOk;
}

void NoteUnpurgedEntries(const Session& session, const std::optional<std::string>& app) {
  const Invocation& invocation = session.invocation();
  if (DisposalOf(invocation) != control::Disposal::kPurge) return;
  const auto listing = control::ListTrash(session.context(), std::nullopt).Get();
  if (!listing.ok()) return;
  for (const control::TrashedCopy& entry : listing->entries) {
    if (app ? entry.app != *app : !absl::c_linear_search(invocation.arguments(), entry.name))
      continue;
    invocation.err() << "the trash still has older data; `kvctl volume rm --purge " << entry.id()
                     << "` deletes it\n";
  }
}

absl::StatusOr<RemovalTargets> FindRemovalTargets(const Session& session,
                                                  const std::optional<std::string>& host) {
  const bool purges = DisposalOf(session.invocation()) == control::Disposal::kPurge;
  RemovalTargets targets;
  for (const std::string& word : session.invocation().arguments()) {
    if (!purges && absl::StrContains(word, "@") && !absl::StrContains(word, "/"))
      return control::Refused(absl::FailedPreconditionError(
          word + " names an entry of the trash; --purge deletes it for good"));
    if (!purges ||
        !absl::IsNotFound(control::FindVolume(session.context(), word, host).Get().status())) {
      targets.volumes.push_back(word);
      continue;
    }
    const auto entries = control::FindInTrash(session.context(), word, host).Get();
    if (absl::IsNotFound(entries.status()))
      return control::Refused(absl::NotFoundError(
          absl::StrCat("there is no such volume, and ", entries.status().message())));
    if (!entries.ok()) return entries.status();
    targets.deleted.insert(targets.deleted.end(), entries->begin(), entries->end());
  }
  return targets;
}

}  // namespace keelson::kvctl
