// The commands for applications and hosts, one function for each file.
#pragma once

#include <vector>

#include "kvctl/cli/command.h"

namespace keelson::kvctl {

std::vector<Command> PlanCommands();
std::vector<Command> UpCommands();
std::vector<Command> DownCommands();
std::vector<Command> ChangeCommands();
std::vector<Command> RebalanceCommands();
std::vector<Command> RolloutCommands();
std::vector<Command> ImageCommands();
std::vector<Command> PsCommands();
std::vector<Command> WhyCommands();
std::vector<Command> EventsCommands();
std::vector<Command> JobsCommands();
std::vector<Command> WebhookCommands();
std::vector<Command> IngressCommands();
std::vector<Command> CertCommands();
std::vector<Command> BindingCommands();
std::vector<Command> DnsCommands();
std::vector<Command> EntryCommands();
std::vector<Command> LogsCommands();
std::vector<Command> ExecCommands();
std::vector<Command> RunCommands();
std::vector<Command> CopyCommands();
std::vector<Command> VolumeCommands();
std::vector<Command> VolumeBackupCommands();
std::vector<Command> MoveCommands();
std::vector<Command> MirroredVolumeCommands();
std::vector<Command> NodeCommands();
Command NodeDrainCommand();
Command NodeRmCommand();
std::vector<Command> TunnelCommands();
std::vector<Command> AppRoleCommands();
std::vector<Command> ShareCommands();
std::vector<Command> TargetCommands();
std::vector<Command> ClusterCommands();
std::vector<Command> StatsCommands();
std::vector<Command> ComposeCommands();

}  // namespace keelson::kvctl
