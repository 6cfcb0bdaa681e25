#include <iterator>
#include <ostream>

#include "base/version.h"
#include "kvctl/apps/commands.h"
#include "kvctl/cli/command.h"
#include "kvctl/run.h"
#include "kvctl/services/commands.h"
#include "kvctl/setup/backup_verify_command.h"
#include "kvctl/setup/session.h"
#include "kvctl/transfer/follow_commands.h"

namespace keelson::kvctl {
namespace {

ExitCode RunVersion(Invocation& invocation) {
  invocation.out() << "kvctl version: " << BuildVersion() << "\nAPI version: " << kApiVersion
                   << "\n";
  return kOk;
}

Command VersionCommand() {
  return {.name = "version",
          .arguments = "",
          .summary = "Print kvctl's version",
          .details = "`kvctl endpoint status` shows those of the members.\n",
          .examples = "  kvctl version\n",
          .run = RunVersion,
          .asks_members = false};
}

}  // namespace

const std::vector<Command>& AllCommands() {
  static const auto* commands = [] {
    auto* all = new std::vector<Command>;
    for (const auto family :
         {KvCommands,           TreeCommands,     DiffCommands,           HistoryCommands,
          RevertCommands,       TxnCommands,      WatchCommands,          LeaseCommands,
          ZooKeeperCommands,    ClaimCommands,    MemberCommands,         EndpointCommands,
          TopCommands,          DoctorCommands,   CheckCommands,          AlarmCommands,
          SnapshotCommands,     BackupCommands,   BackupVerifyCommands,   TransferCommands,
          PlanCommands,         UpCommands,       DownCommands,           ImageCommands,
          ConfigCommands,       ChangeCommands,   RolloutCommands,        PsCommands,
          RebalanceCommands,    WhyCommands,      EventsCommands,         LogsCommands,
          ExecCommands,         RunCommands,      CopyCommands,           StatsCommands,
          ComposeCommands,      JobsCommands,     IngressCommands,        CertCommands,
          BindingCommands,      DnsCommands,      EntryCommands,          WebhookCommands,
          ServiceCommands,      RegisterCommands, AmbassadorCommands,     NetworkCommands,
          TemplateCommands,     ConvertCommands,  TuneCommands,           VolumeCommands,
          VolumeBackupCommands, MoveCommands,     MirroredVolumeCommands, TargetCommands,
          ClusterCommands,      SetupCommands,    NodeCommands,           TunnelCommands,
          FollowCommands,       MirrorCommands,   IdentityCommands,       AuthCommands,
          UserCommands,         RoleCommands,     AppRoleCommands,        ShareCommands,
          ProfileCommands,      UiCommands,       CompletionCommands}) {
      auto part = family();
      all->insert(all->end(), std::make_move_iterator(part.begin()),
                  std::make_move_iterator(part.end()));
    }
    all->push_back(VersionCommand());
    return all;
  }();
  return *commands;
}

}  // namespace keelson::kvctl
