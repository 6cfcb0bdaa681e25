// role grant-app, role revoke-app: the permissions of a role for one application.
#include <map>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "client/keelson/upgrade.h"
#include "cluster/control/access/app_permissions.h"
#include "cluster/control/access/confine.h"
#include "kvctl/access/access_text.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/session.h"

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

std::optional<std::string> FaultOfConfinementFlags(const ParsedFlags& flags) {
  if (flags.Given("allow") && !flags.Bool("confined")) return "--allow needs --confined";
  for (const std::string& text : flags.List("allow")) {
    if (text == "none" ? flags.List("allow").size() == 1 : model::IsException(text)) continue;
    return absl::StrCat("--allow: \"", text,
                        "\" is no exception; give a host path such as /srv/media:ro, or a key such "
                        "as cap_add=NET_ADMIN");
  }
  return std::nullopt;
}

absl::Status SetConfinement(Invocation& invocation, const std::string& role,
                            const model::AppId& app) {
  constexpr uint32_t kConfinementVersion = 7;
  const ParsedFlags& flags = invocation.flags();
  KEELSON_TRY(invocation.client().access().GetRole(role).status());
  const Session session(invocation);
  if (!flags.Bool("confined"))
    return control::LiftConfinement(session.context(), app).Get().status();
  KEELSON_TRY_VALUE(upgrade, client::Upgrade(invocation.client().kv().core()).Status());
  if (upgrade.cluster_version < kConfinementVersion) {
    return control::Refused(absl::FailedPreconditionError(
        "the previous release would ignore --confined; run `kvctl upgrade --finalize` first"));
  }
  std::optional<model::Exceptions> allow;
  if (flags.Given("allow"))
    allow.emplace(flags.List("allow").begin(), flags.List("allow").end()).erase("none");
  return control::Confine(session.context(), app, std::move(allow)).Get().status();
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
  if (const auto fault = FaultOfConfinementFlags(invocation.flags()))
    return invocation.Misused(*fault);
  // The role never has the permission without the confinement.
  if (invocation.flags().Given("confined")) {
    if (!model::AppId::Parse(app.str()))
      return invocation.Misused("APP must be the name of an application");
    KVCTL_TRY(invocation, SetConfinement(invocation, role, app));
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

A compose file can mount any directory of a host, so deploy amounts to root on every host. For a
pipeline, add --confined: APP then gets no host paths, devices, host namespaces or privileges,
whoever deploys it. A refusal names the exception that --allow would need. --allow replaces the
earlier exceptions, `--allow none` removes them, and --confined=false lifts the confinement.

Agents identify users by their certificates: `kvctl token create --role user:eve` lets eve log in.
)",
       .examples = R"(  kvctl role add shop-team
  kvctl role grant-app shop-team shop deploy
  kvctl user grant-role eve shop-team
  kvctl role grant-app shop-ci shop deploy --confined --allow /srv/media:ro
)",
       .flags = {{"confined", FlagSpec::Kind::kBool, "",
                  "keep the containers of APP away from their hosts"},
                 {"allow", FlagSpec::Kind::kWords, "EXCEPTION",
                  "a host path or a compose key that APP may still use"}},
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
