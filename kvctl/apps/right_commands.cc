// role grant-app, role revoke-app.
#include "absl/strings/str_cat.h"
#include "kvctl/access/access_text.h"
#include "kvctl/apps/app_rights.h"
#include "kvctl/apps/commands.h"

namespace keelson::kvctl {
namespace {

using client::Permission;

ExitCode RunGrantApp(Invocation& invocation) {
  const std::string& role = invocation.arguments()[0];
  const std::string& app = invocation.arguments()[1];
  const std::string& level = invocation.arguments()[2];
  if (level != "look" && level != "deploy" && level != "exec") {
    return invocation.Misused(absl::StrCat("\"", level, "\": give look, deploy or exec"));
  }
  const client::Access access = invocation.client().access();
  const auto found = access.GetRole(role);
  if (!found.ok()) return invocation.Report(found.status());
  absl::StatusOr<client::AccessChange> change = client::AccessChange{found->header};
  for (const Permission& one : MissingRights(found->permissions, AppRights(app, level))) {
    change = access.GrantPermission(role, one);
    if (!change.ok()) break;
  }
  return ShowChange(invocation, change, absl::StrCat("Role ", role, " updated"));
}

ExitCode RunRevokeApp(Invocation& invocation) {
  const std::string& role = invocation.arguments()[0];
  const client::Access access = invocation.client().access();
  const auto found = access.GetRole(role);
  if (!found.ok()) return invocation.Report(found.status());
  absl::StatusOr<client::AccessChange> change = client::AccessChange{found->header};
  for (const Permission& one : RightsToTake(found->permissions, invocation.arguments()[1])) {
    change = access.RevokePermission(role, one.range);
    if (!change.ok()) break;
  }
  return ShowChange(invocation, change, absl::StrCat("Role ", role, " updated"));
}

}  // namespace

std::vector<Command> RightCommands() {
  return {
      {.name = "role grant-app",
       .arguments = "ROLE APP look|deploy|exec",
       .summary = "Let the users of a role look at an application, or change it",
       .details =
           R"(look is for ps, logs, why and events; deploy also for up, down and the other commands that change
APP; exec also for exec and cp. run needs both deploy and exec. They are permissions like others:
`kvctl role get` shows them.

A compose file may mount any directory of a host: give deploy only to people who may see those.

The hosts know people by their certificates: `kvctl token create --role user:eve` lets eve log in.
)",
       .examples = R"(  kvctl role add shop-team
  kvctl role grant-app shop-team shop deploy
  kvctl user grant-role eve shop-team
)",
       .min_arguments = 3,
       .max_arguments = 3,
       .run = RunGrantApp},
      {.name = "role revoke-app",
       .arguments = "ROLE APP",
       .summary = "Take all rights to an application from a role",
       .details = "What the role may do with other applications stays.\n",
       .examples = "  kvctl role revoke-app shop-team shop\n",
       .min_arguments = 2,
       .max_arguments = 2,
       .run = RunRevokeApp}};
}

}  // namespace keelson::kvctl
