#include "kvctl/apps/mirror_commands.h"

#include <ostream>

#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/volumes/mirrors.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/trash_commands.h"

namespace keelson::kvctl {
namespace {

ExitCode FollowMirror(Session& session, const std::string& mirror) {
  const Invocation& invocation = session.invocation();
  const std::string& volume = invocation.arguments()[0];
  const std::string& host = invocation.arguments()[1];
  const bool detaches = invocation.flags().IsOn("detach");
  if (!detaches) {
    const auto waited = session.WaitInterruptibly(control::WaitForMirror(
        session.context(), mirror, host,
        [&](const std::string& text) { invocation.err() << volume << ": " << text << "\n"; }));
    if (!waited) {
      invocation.err() << "\nThe change continues in the background; `kvctl volume ls` shows it.\n";
      return kUnknown;
    }
    if (!waited->ok()) return invocation.Report(waited->status());
  }
  invocation.writer().Show(
      {.plain = absl::StrCat(volume, detaches ? " is on its way to " : " is on ", host, "\n"),
       .json =
           JsonObject().Text("mirror", mirror).Text("to", host).Bool("done", !detaches).Done()});
  return kOk;
}

ExitCode RunDefaultCopies(Invocation& invocation) {
  const Session session(invocation);
  if (!invocation.arguments().empty()) {
    const std::string& word = invocation.arguments()[0];
    if (word != "1" && word != "2") return invocation.Misused("the number of copies is 1 or 2");
    const auto set = control::SetDefaultCopies(session.context(), word == "2" ? 2 : 1).Get();
    if (!set.ok()) return invocation.Report(set.status());
  }
  KVCTL_TRY_VALUE(invocation, count, control::ReadDefaultCopies(session.context()).Get());
  invocation.writer().Show(
      {.plain = absl::StrCat(count, "\n"), .json = JsonObject().Int("copies", count).Done()});
  return kOk;
}

ExitCode RunVolumeVerify(Invocation& invocation) {
  Session session(invocation);
  const std::string& volume = invocation.arguments()[0];
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context()).Get());
  const auto mirror = control::MirrorNamedBy(view, volume);
  if (!mirror)
    return invocation.Misused(volume + " is not a mirrored volume; see `kvctl volume ls`");
  invocation.err() << "both hosts read their whole image\n";
  const auto verified =
      session.WaitInterruptibly(control::VerifyMirror(session.context(), *mirror));
  if (!verified) return kUnknown;
  if (!verified->ok()) return invocation.Report(verified->status());
  const int64_t differing = (*verified)->differing_bytes;
  invocation.writer().Show(
      {.plain = differing == 0
                    ? "the copies are equal\n"
                    : absl::StrCat(differing, " bytes differ; the second copy gets them again\n"),
       .json = JsonObject().Text("volume", volume).Int("differing_bytes", differing).Done()});
  return differing == 0 ? kOk : kFailed;
}

}  // namespace

std::optional<ExitCode> MoveIfMirrored(Session& session) {
  const Invocation& invocation = session.invocation();
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context()).Get());
  const std::vector<std::string>& words = invocation.arguments();
  std::optional<std::string> mirror;
  for (size_t i = 0; i + 1 < words.size() && !mirror; ++i)
    mirror = control::MirrorNamedBy(view, words[i]);
  if (!mirror) return std::nullopt;
  if (words.size() != 2)
    return invocation.Misused("name one mirrored volume; the others of its mirror move with it");
  for (const char* flag : {"bandwidth", "keep-old", "dry-run"}) {
    if (invocation.flags().Given(flag))
      return invocation.Misused(absl::StrCat("--", flag, " does not apply to a mirrored volume"));
  }
  KVCTL_TRY(invocation, control::MoveMirror(session.context(), *mirror, words[1]).Get().status());
  const model::Mirror* const record = FindMirror(view, *mirror);
  if (record != nullptr && record->copy && !record->hosts().contains(words[1])) {
    invocation.err() << words[1] << " first replaces the copy on " << *record->copy
                     << "; the services cannot fail over until it is current\n";
  }
  return FollowMirror(session, *mirror);
}

std::optional<ExitCode> CancelIfMirrorMoves(const Session& session) {
  const Invocation& invocation = session.invocation();
  const std::string& volume = invocation.arguments()[0];
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context()).Get());
  const auto mirror = control::MirrorNamedBy(view, volume);
  const model::Mirror* const record = mirror ? FindMirror(view, *mirror) : nullptr;
  if (record == nullptr || !record->move_to) return std::nullopt;
  KVCTL_TRY(invocation,
            control::MoveMirror(session.context(), *mirror, record->primary).Get().status());
  invocation.writer().Show(
      {.plain = absl::StrCat(volume, " stays on ", record->primary, "\n"),
       .json = JsonObject().Text("mirror", *mirror).Text("to", record->primary).Done()});
  return kOk;
}

std::optional<ExitCode> UseIfMirrored(Session& session) {
  const Invocation& invocation = session.invocation();
  const std::string& host = invocation.arguments()[1];
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context()).Get());
  const auto mirror = control::MirrorNamedBy(view, invocation.arguments()[0]);
  const model::Mirror* const record = mirror ? FindMirror(view, *mirror) : nullptr;
  if (record == nullptr || !record->hosts().contains(host)) return std::nullopt;
  const auto lost = invocation.flags().Bool("force") ? control::LostWrites::kAccept
                                                     : control::LostWrites::kRefuse;
  KVCTL_TRY_VALUE(invocation, loss,
                  control::UseMirrorCopy(session.context(), *mirror, host, lost).Get());
  if (loss) invocation.err() << *loss << "\n";
  return FollowMirror(session, *mirror);
}

std::optional<ExitCode> RemoveIfMirrorCopy(const Session& session,
                                           const std::optional<std::string>& host) {
  const Invocation& invocation = session.invocation();
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context()).Get());
  for (const std::string& name : invocation.arguments()) {
    const auto mirror = control::MirrorNamedBy(view, name);
    const model::Mirror* const record = mirror ? FindMirror(view, *mirror) : nullptr;
    if (record == nullptr) continue;
    const bool names_copy = host && host != record->primary && record->hosts().contains(*host);
    if (!names_copy && name != mirror) continue;
    if (invocation.arguments().size() > 1)
      return invocation.Misused("name only " + name + ": a copy has all volumes of its mirror");
    KVCTL_TRY(invocation,
              control::DiscardMirrorCopy(session.context(), *mirror, host, DisposalOf(invocation))
                  .Get()
                  .status());
    invocation.out() << (host ? *host + " deletes its image once another copy is current\n"
                              : "the hosts delete their images\n");
    return kOk;
  }
  return std::nullopt;
}

ExitCode DrainMirrors(Session& session, const std::string& host) {
  const Invocation& invocation = session.invocation();
  KVCTL_TRY_VALUE(invocation, targets, control::EvacuateMirrors(session.context(), host).Get());
  for (const auto& [name, target] : targets) {
    if (!target.ok())
      invocation.err() << "the mirror " << name << " stays on " << host << ": "
                       << target.status().message() << "\n";
  }
  if (!targets.empty() && invocation.flags().Given("bandwidth"))
    invocation.err() << "--bandwidth does not limit the resync of mirrored volumes\n";
  if (!invocation.flags().Bool("wait")) return kOk;
  const auto waited = session.WaitInterruptibly(control::WaitForEvacuation(
      session.context(), host, targets,
      [&](const std::string& text) { invocation.err() << text << "\n"; }));
  if (!waited) return kUnknown;
  return waited->ok() ? kOk : invocation.Report(waited->status());
}

std::vector<Command> MirroredVolumeCommands() {
  return {
      {.name = "volume default-copies",
       .arguments = "[N]",
       .summary = "Show or set the number of copies that volumes get by default",
       .details =
           R"(N is 1 or 2. With 2, the next `kvctl up` of an application mirrors its volumes to a second host,
unless --copies or `x-copies` has set a number for it. Applications that have two copies keep them
if you return to 1. Setting it needs an admin.
)",
       .examples = "  kvctl volume default-copies 2\n",
       .max_arguments = 1,
       .run = RunDefaultCopies},
      {.name = "volume verify",
       .arguments = "VOLUME",
       .summary = "Compare the two copies of a mirrored volume",
       .details =
           R"(The services keep running. Blocks that differ are copied again from the host that runs them, and
the exit code is 1. The cluster also does this by itself once a week. It needs an admin.
)",
       .examples = "  kvctl volume verify shop_rows\n",
       .min_arguments = 1,
       .max_arguments = 1,
       .run = RunVolumeVerify}};
}

}  // namespace keelson::kvctl
