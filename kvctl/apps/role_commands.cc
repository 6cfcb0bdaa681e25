// role grant-app, role revoke-app: the permissions of a role for one application.
#include <map>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "cluster/control/app_permissions.h"
#include "kvctl/access/access_text.h"
#include "kvctl/apps/commands.h"

namespace keelson::kvctl {
namespace {

// Without authentication the store and the agents check no permission.
ExitCode ShowRoleChange(Invocation& invocation, const std::string& role,
                        const absl::StatusOr<client::AccessChange>& change) {
  const ExitCode code = ShowChange(invocation, change, absl::StrCat("Role ", role, " updated"));
  if (!change.ok()) return code;
  const auto access = invocation.client().access().Status();
  if (access.ok() && !access->enabled) {
    invocation.err() << "Warning: authentication is off, so every user may still view and change "
                        "every application. Permissions take effect with `kvctl auth enable`.\n";
  }
  return code;
}

ExitCode RunGrantApp(Invocation& invocation) {
  using control::AppAccess;
  const std::map<std::string, AppAccess> levels = {
      {"look", AppAccess::kView}, {"deploy", AppAccess::kDeploy}, {"exec", AppAccess::kExec}};
  const std::string& role = invocation.arguments()[0];
  const model::AppId app(invocation.arguments()[1]);
  const std::string& level = invocation.arguments()[2];
  if (!levels.contains(level)) {
    return invocation.Misused(absl::StrCat("\"", level, "\": give look, deploy or exec"));
  }
  const auto change =
      control::GrantAppAccess(invocation.client().access(), role, app, levels.at(level));
  return ShowRoleChange(invocation, role, change);
}

ExitCode RunRevokeApp(Invocation& invocation) {
  const std::string& role = invocation.arguments()[0];
  const model::AppId app(invocation.arguments()[1]);
  const auto change = control::RevokeAppAccess(invocation.client().access(), role, app);
  return ShowRoleChange(invocation, role, change);
}

}  // namespace

std::vector<Command> AppRoleCommands() {
  return {
      {.name = "role grant-app",
       .arguments = "ROLE APP look|deploy|exec",
       .summary = "Let the users of a role view or change an application",
       .details =
           R"(look allows ps, logs, why and events. deploy also allows up, down and the other commands that change
APP. exec also allows exec and cp. run needs both deploy and exec. These are ordinary permissions:
`kvctl role get` shows them. They protect nothing until `kvctl auth enable`.

A compose file can mount any directory of a host. Grant deploy only to users who may read those.

Agents identify users by their certificates: `kvctl token create --role user:eve` lets eve log in.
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
       .summary = "Revoke a role's permissions for an application",
       .details = "The role keeps its permissions for other applications.\n",
       .examples = "  kvctl role revoke-app shop-team shop\n",
       .min_arguments = 2,
       .max_arguments = 2,
       .run = RunRevokeApp}};
}

}  // namespace keelson::kvctl
