#include "kvctl/transfer/follow_commands.h"

#include <algorithm>
#include <ostream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/escape.h"
#include "base/json.h"
#include "kvctl/cli/addresses.h"
#include "kvctl/cli/settings.h"
#include "kvctl/follow/copy.h"
#include "kvctl/follow/etcd_target.h"
#include "kvctl/follow/follower.h"
#include "kvctl/follow/lease_matcher.h"
#include "kvctl/transfer/follow_output.h"
#include "kvctl/transfer/follow_protocols.h"
#include "kvctl/transfer/follow_session.h"
#include "kvctl/transfer/move_command.h"
#include "kvctl/transfer/save_file.h"

namespace keelson::kvctl {
namespace {

ExitCode FollowFailed(const Invocation& invocation, const absl::Status& error) {
  const std::string text(error.message());
  invocation.err() << "kvctl: " << EscapeMessage(text) << "\n";
  if (absl::IsPermissionDenied(error) || absl::StrContains(text, "user name is empty") ||
      absl::StrContains(text, "authentication failed")) {
    invocation.err() << "Both sides need a user with the role root: pass it with --user or "
                        "--from-user. If its password has changed at the source, pass the old one "
                        "with --user, and the new one with --from-user.\n";
    return kFailed;
  }
  if (absl::IsUnavailable(error) && !absl::StrContains(text, "primary") &&
      !absl::StrContains(text, "etcdserver: ")) {
    invocation.err()
        << "Check the endpoints. With TLS they begin with https://, and the source has "
           "its own flags, such as --from-cacert.\n";
  }
  if (absl::IsInvalidArgument(error)) return kUsage;
  return absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error) ? kUnavailable : kFailed;
}

#define FOLLOW_TRY_VALUE(invocation, name, ...)                                     \
  auto name##_result = (__VA_ARGS__);                                               \
  if (!name##_result.ok()) return FollowFailed(invocation, name##_result.status()); \
  auto name = *std::move(name##_result)

absl::Status SaveSnapshotForEtcd(FollowSession& session, follow::Side& source,
                                 const std::string& path) {
  KEELSON_TRY(source.ReadStatus().status());
  if (source.is_etcd())
    return absl::InvalidArgumentError("--save-snapshot is only for an etcd that follows Keelson");
  KEELSON_TRY_VALUE(file, SaveFile::Create(path));
  uint64_t done = 0;
  KEELSON_TRY(follow::DownloadSnapshot(
      source, [] { return absl::OkStatus(); },
      [&](std::string_view part, uint64_t left) {
        done += part.size();
        session.ShowProgress(done, done + left);
        return file->Append(part);
      }));
  KEELSON_TRY(file->Commit());
  session.Say(absl::StrCat("The snapshot is in ", path,
                           ". Restore each member of etcd from it with `etcdutl snapshot restore`, "
                           "and start them with ",
                           follow::kEtcdLimitFlags,
                           ", unless they run already. This command waits for them."));
  return absl::OkStatus();
}

ExitCode RunFollow(Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  if (flags.List("from").empty())
    return invocation.Misused("name the cluster to follow with --from HOST:PORT,...");
  KVCTL_PARSE_VALUE(invocation, session, FollowSession::Open(invocation));
  FOLLOW_TRY_VALUE(invocation, source, session->Source());
  session->ListenForSignals();
  const bool saves = flags.Given("save-snapshot");
  if (saves) {
    const absl::Status saved =
        SaveSnapshotForEtcd(*session, *source, flags.String("save-snapshot"));
    if (!saved.ok()) return FollowFailed(invocation, saved);
  }
  FOLLOW_TRY_VALUE(invocation, end, follow::Follow(*source, session->target(), saves));
  const bool is_promoted = end == follow::FollowEnd::kPromoted;
  invocation.writer().Show(
      {.plain = is_promoted ? "The target has become the primary, so following has ended.\n"
                            : "Following has stopped. The same command resumes it.\n",
       .json = JsonObject().Bool("promoted", is_promoted).Done()});
  return kOk;
}

ExitCode RunFollowStatus(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, session, FollowSession::Open(invocation));
  FOLLOW_TRY_VALUE(invocation, status, session->target().ReadStatus());
  const bool is_full = follow::IsFull(session->target()).value_or(false);
  if (!session->target().is_etcd()) {
    invocation.writer().Show(FollowStatusAnswer(status, is_full));
    return kOk;
  }
  FOLLOW_TRY_VALUE(invocation, source, session->Source());
  FOLLOW_TRY_VALUE(invocation, origin, source->ReadStatus());
  FOLLOW_TRY_VALUE(invocation, leases, follow::ListLeases(session->target()));
  const bool is_fed = std::ranges::binary_search(leases, follow::kLockLease);
  invocation.writer().Show(EtcdFollowStatusAnswer(status, origin, *source, is_fed, is_full));
  return kOk;
}

ExitCode RunFollowVerify(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, session, FollowSession::Open(invocation));
  FOLLOW_TRY_VALUE(invocation, source, session->Source());
  FOLLOW_TRY_VALUE(invocation, comparison, follow::Verify(*source, session->target()));
  invocation.writer().Show(ComparisonAnswer(comparison));
  return kOk;
}

ExitCode RunForcedSwitch(Invocation& invocation, follow::Side& source, follow::Side& target,
                         const follow::SwitchOptions& options) {
  FOLLOW_TRY_VALUE(invocation, forced, follow::ForceSwitch(source, target));
  invocation.writer().Show(ForcedSwitchAnswer(forced));
  if (!options.move_clients) return kOk;
  const absl::Status moved = options.move_clients(options.max_pause);
  return moved.ok() ? kOk : FollowFailed(invocation, moved);
}

absl::StatusOr<follow::SwitchOptions> ReadSwitchOptions(const ParsedFlags& flags,
                                                        FollowSession& session) {
  for (const char* other : {"force", "move-clients", "client-endpoints", "max-pause", "v3-only"}) {
    if (flags.Bool("abort") && flags.Given(other))
      return absl::InvalidArgumentError(absl::StrCat("--abort cannot be combined with --", other));
  }
  if (flags.Bool("force") && flags.Given("client-endpoints"))
    return absl::InvalidArgumentError("--force cannot be combined with --client-endpoints");
  if (flags.Duration("max-pause") < absl::Seconds(1))
    return absl::InvalidArgumentError("--max-pause must be at least 1s");
  KEELSON_TRY_VALUE(endpoints, ReadEndpoints(flags.List("client-endpoints")));
  follow::SwitchOptions options;
  options.client_endpoints = std::move(endpoints);
  options.max_pause = flags.Duration("max-pause");
  if (!flags.String("move-clients").empty()) {
    options.move_clients = [&flags, &session](absl::Duration timeout) {
      return RunMoveCommand(session, flags.String("move-clients"), timeout);
    };
  }
  if (!flags.Bool("v3-only")) {
    options.check_protocols = [&flags, &session](const follow::Side& source) {
      return CheckTargetHasAllProtocols(source, session.source_tls(), session.target(),
                                        TlsOf(flags));
    };
  }
  return options;
}

ExitCode RunFollowSwitch(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, session, FollowSession::Open(invocation));
  KVCTL_PARSE_VALUE(invocation, options, ReadSwitchOptions(invocation.flags(), *session));
  FOLLOW_TRY_VALUE(invocation, source, session->Source());
  session->ListenForSignals();
  if (invocation.flags().Bool("force"))
    return RunForcedSwitch(invocation, *source, session->target(), options);
  const follow::SwitchResult result = invocation.flags().Bool("abort")
                                          ? follow::AbortSwitch(*source, session->target())
                                          : follow::Switch(*source, session->target(), options);
  if (result.status.ok()) {
    invocation.writer().Show(SwitchAnswer(result));
    return kOk;
  }
  if (result.writable == follow::Writable::kUnchanged) {
    const ExitCode code = FollowFailed(invocation, result.status);
    invocation.err() << AdviceAfterSwitch(result) << "\n";
    return code;
  }
  invocation.err() << "kvctl: " << EscapeMessage(std::string(result.status.message())) << "\n"
                   << AdviceAfterSwitch(result) << "\n";
  return result.writable == follow::Writable::kUnknown ? kUnknown : kFailed;
}

Command FollowCommand() {
  std::vector<FlagSpec> flags = SourceFlags();
  flags.push_back({.name = "save-snapshot",
                   .kind = FlagSpec::Kind::kString,
                   .value_name = "FILE",
                   .help =
                       "first save the snapshot from which a new etcd is restored, and wait for "
                       "that etcd"});
  return {.name = "follow",
          .summary = "Keep a new cluster equal to a running etcd or Keelson cluster",
          .details =
              R"(--endpoints names the target, and --from the source. The target gets the same keys,
revisions, history, leases, users and roles, and the source is not changed. The command runs until
the target is promoted, and it can be killed and started again at any time.

A Keelson target must be empty. While it follows, it refuses writes, ends no lease, and serves
serializable reads and watches. An etcd target begins as a snapshot; see --save-snapshot.

If the source has users, --from-user must have the role root. It also logs in to the target.
)",
          .examples = R"(  kvctl --endpoints new1:2379,new2:2379 follow --from etcd1:2379,etcd2:2379
  kvctl --endpoints new1:2379 follow --from https://etcd1:2379 --from-cacert ca.pem --from-user root
  kvctl --endpoints etcd1:2379 follow --from new1:2379 --save-snapshot back.db   # the way back
)",
          .flags = std::move(flags),
          .run = RunFollow};
}

Command FollowSwitchCommand() {
  using Kind = FlagSpec::Kind;
  std::vector<FlagSpec> flags = {
      {.name = "move-clients",
       .kind = Kind::kString,
       .value_name = "COMMAND",
       .help = "shell command that sends the clients to the target; it may run more than once"},
      {.name = "client-endpoints",
       .kind = Kind::kList,
       .value_name = "HOST:PORT,...",
       .help = "where clients reach etcd, such as a balancer (default: --from and the advertised "
               "URLs)"},
      {.name = "max-pause",
       .kind = Kind::kDuration,
       .value_name = "TIME",
       .help = "undo the switch if the source has been fenced for this long",
       .fallback = "30s"},
      {.name = "v3-only",
       .help = "switch although the target lacks the source's v2 keys or ZooKeeper port",
       .fallback = "false"},
      {.name = "abort", .help = "undo an interrupted switch", .fallback = "false"},
      {.name = "force",
       .help = "promote the target although the source is lost; its last writes are lost, too",
       .fallback = "false"}};
  for (FlagSpec& flag : SourceFlags()) flags.push_back(std::move(flag));
  return {
      .name = "follow switch",
      .summary = "Make the following cluster the primary",
      .details =
          R"(The command compares both sides, fences the source, copies its last changes, runs the command
of --move-clients, and promotes the target. Watches resume at their revision, and no lease ends.

A fenced etcd still serves reads and renews leases. A switch from etcd therefore needs
--move-clients, and promotes the target only when etcd no longer responds to its clients.

A switch that fails is undone. After an interruption, the same command completes it, and --abort
undoes it. --force ends all leases and sessions, and makes all watchers read again.
)",
      .examples =
          R"(  kvctl --endpoints new1:2379 follow switch --move-clients ./stop-etcd-and-repoint.sh
  kvctl --endpoints new1:2379 follow switch --move-clients ./repoint.sh --client-endpoints lb:2379
  kvctl --endpoints new1:2379 follow switch --abort
  kvctl --endpoints standby1:2379 follow switch --force
)",
      .flags = std::move(flags),
      .run = RunFollowSwitch};
}

}  // namespace

std::vector<Command> FollowCommands() {
  return {
      FollowCommand(),
      {.name = "follow status",
       .summary = "Show whether a cluster follows another one, and its lag",
       .details = "The lag is the age of the target's data. Only an etcd target needs --from.\n",
       .examples = "  kvctl --endpoints new1:2379 follow status\n",
       .flags = SourceFlags(),
       .run = RunFollowStatus},
      {.name = "follow verify",
       .summary = "Compare all keys of a following cluster with its source",
       .details =
           R"(The command compares values, revisions, versions and leases at the target's current revision,
while both sides keep running. It names the first key that differs, and then exits with 1. Without
--from, it uses the endpoints that the target has recorded.
)",
       .examples = "  kvctl --endpoints new1:2379 follow verify\n",
       .flags = SourceFlags(),
       .run = RunFollowVerify},
      FollowSwitchCommand()};
}

}  // namespace keelson::kvctl
