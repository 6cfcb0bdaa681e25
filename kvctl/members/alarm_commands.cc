// alarm list, alarm disarm.
#include "kvctl/cli/command.h"

namespace keelson::kvctl {
namespace {

ExitCode RunAlarmList(Invocation& invocation) {
  KVCTL_TRY_VALUE(invocation, result, invocation.client().maintenance().Alarms());
  invocation.writer().Alarms(result);
  return kOk;
}

ExitCode RunAlarmDisarm(Invocation& invocation) {
  const client::Maintenance maintenance = invocation.client().maintenance();
  KVCTL_TRY_VALUE(invocation, raised, maintenance.Alarms());
  client::AlarmResult disarmed{.header = raised.header};
  for (const client::Alarm& alarm : raised.alarms) {
    KVCTL_TRY_VALUE(invocation, result, maintenance.Disarm(alarm));
    disarmed.header = result.header;
    disarmed.alarms.insert(disarmed.alarms.end(), result.alarms.begin(), result.alarms.end());
  }
  invocation.writer().Alarms(disarmed);
  return kOk;
}

}  // namespace

std::vector<Command> AlarmCommands() {
  return {
      {.name = "alarm list",
       .summary = "List the alarms that members have raised",
       .details =
           R"(NOSPACE means that the store has reached its quota, and refuses writes that add
data. CORRUPT means that a member's data differs from that of the others.
)",
       .examples = "  kvctl alarm list\n",
       .run = RunAlarmList},
      {.name = "alarm disarm",
       .summary = "Clear all alarms",
       .details = "Remove the cause first. The command prints the alarms that it has cleared.\n",
       .examples = "  kvctl alarm disarm\n",
       .run = RunAlarmDisarm}};
}

}  // namespace keelson::kvctl
