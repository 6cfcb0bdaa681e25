// user add, delete, get, list, passwd, grant-role, revoke-role.
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/json.h"
#include "kvctl/access/access_text.h"
#include "kvctl/cli/command.h"
#include "kvctl/cli/password.h"

namespace keelson::kvctl {
namespace {

absl::StatusOr<std::string> NewPassword(const Invocation& invocation, const std::string& user) {
  return invocation.flags().Bool("interactive") ? AskNewPassword(user, invocation.environment())
                                                : ReadPassword(invocation.environment());
}

ExitCode RunUserAdd(Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  const client::Access access = invocation.client().access();
  std::string user = invocation.arguments()[0];
  std::string password = flags.String("new-user-password");
  const size_t colon = user.find(':');
  if (password.empty() && !flags.Bool("no-password") && colon != std::string::npos) {
    password = user.substr(colon + 1);
    user.resize(colon);
  }
  if (user.empty()) return invocation.Misused("the name is empty; give NAME or NAME:PASSWORD");
  const std::string created = absl::StrCat("User ", user, " created");
  if (flags.Bool("no-password")) {
    if (password.empty())
      return ShowChange(invocation, access.AddUserWithoutPassword(user), created);
    return invocation.Misused("--no-password and a password exclude each other");
  }
  if (password.empty()) {
    KVCTL_PARSE_VALUE(invocation, asked, NewPassword(invocation, user));
    password = std::move(asked);
  }
  return ShowChange(invocation, access.AddUser(user, password), created);
}

ExitCode RunUserDelete(Invocation& invocation) {
  const std::string& user = invocation.arguments()[0];
  return ShowChange(invocation, invocation.client().access().DeleteUser(user),
                    absl::StrCat("User ", user, " deleted"));
}

ExitCode RunUserGet(Invocation& invocation) {
  const std::string& user = invocation.arguments()[0];
  const client::Access access = invocation.client().access();
  KVCTL_TRY_VALUE(invocation, found, access.GetUser(user));
  Answer answer{.plain = absl::StrCat("User: ", user, "\n"), .columns = {"USER", "ROLES"}};
  answer.rows.push_back({user, absl::StrJoin(found.roles, ", ")});
  JsonArray names;
  JsonArray details;
  for (const std::string& role : found.roles) names.Raw(JsonString(role));
  JsonObject object;
  object.Raw("header", HeaderJson(found.header));
  if (!names.empty()) object.Raw("roles", names.Done());
  if (!invocation.flags().Bool("detail")) {
    absl::StrAppend(&answer.plain, "Roles:", found.roles.empty() ? "" : " ",
                    absl::StrJoin(found.roles, " "), "\n");
    answer.json = object.Done();
    invocation.writer().Show(answer);
    return kOk;
  }
  for (const std::string& role : found.roles) {
    KVCTL_TRY_VALUE(invocation, rights, access.GetRole(role));
    absl::StrAppend(&answer.plain, "\n", RoleLines(role, rights.permissions));
    details.Raw(
        JsonObject().Text("role", role).Raw("perm", PermissionsJson(rights.permissions)).Done());
  }
  answer.columns.clear();
  answer.json = object.Raw("detail", details.Done()).Done();
  invocation.writer().Show(answer);
  return kOk;
}

ExitCode RunUserList(Invocation& invocation) {
  KVCTL_TRY_VALUE(invocation, users, invocation.client().access().ListUsers());
  invocation.writer().Show(NamesAnswer(users, "users"));
  return kOk;
}

ExitCode RunPasswd(Invocation& invocation) {
  const std::string& user = invocation.arguments()[0];
  KVCTL_PARSE_VALUE(invocation, password, NewPassword(invocation, user));
  return ShowChange(invocation, invocation.client().access().ChangePassword(user, password),
                    "Password updated");
}

ExitCode RunGrantRole(Invocation& invocation) {
  const std::string& user = invocation.arguments()[0];
  const std::string& role = invocation.arguments()[1];
  return ShowChange(invocation, invocation.client().access().GrantRole(user, role),
                    absl::StrCat("Role ", role, " is granted to user ", user));
}

ExitCode RunRevokeRole(Invocation& invocation) {
  const std::string& user = invocation.arguments()[0];
  const std::string& role = invocation.arguments()[1];
  return ShowChange(invocation, invocation.client().access().RevokeRole(user, role),
                    absl::StrCat("Role ", role, " is revoked from user ", user));
}

FlagSpec InteractiveFlag() {
  return {.name = "interactive",
          .help = "prompt for the password; if false, read it from the standard input",
          .fallback = "true"};
}

Command AddCommand() {
  return {.name = "user add",
          .arguments = "NAME[:PASSWORD]",
          .summary = "Create a user",
          .details =
              R"(A user has no permissions until `kvctl user grant-role`. The command prompts for
the password, or reads it from a pipe. Other local users can see a password on the command line.
With --no-password, the user needs a certificate whose CN is NAME, and the members need
--client-cert-auth.
)",
          .examples = R"(  kvctl user add app
  kvctl user add app --interactive=false < password.txt
  kvctl user add prometheus --no-password
)",
          .flags = {{.name = "no-password",
                     .help = "the user authenticates with a certificate",
                     .fallback = "false"},
                    {.name = "new-user-password",
                     .kind = FlagSpec::Kind::kString,
                     .value_name = "PASSWORD",
                     .help = "the password; NAME may then contain a colon"},
                    InteractiveFlag()},
          .min_arguments = 1,
          .max_arguments = 1,
          .run = RunUserAdd};
}

}  // namespace

std::vector<Command> UserCommands() {
  Command remove = FixedCommand("user delete", "NAME", 1, "Delete a user", RunUserDelete);
  remove.details = "Clients that are logged in as NAME are refused from then on.\n";
  remove.examples = "  kvctl user delete app\n";
  Command get = FixedCommand("user get", "NAME", 1, "Show the roles of a user", RunUserGet);
  get.examples = "  kvctl user get app --detail                with what they allow\n";
  get.flags = {
      {.name = "detail", .help = "also show the permissions of each role", .fallback = "false"}};
  Command list = FixedCommand("user list", "", 0, "List the users", RunUserList);
  list.examples = "  kvctl user list\n";
  Command passwd = FixedCommand("user passwd", "NAME", 1, "Change a user's password", RunPasswd);
  passwd.details = "Logins made with the old password end.\n";
  passwd.examples = R"(  kvctl user passwd app
  kvctl user passwd app --interactive=false < password.txt
)";
  passwd.flags = {InteractiveFlag()};
  Command grant =
      FixedCommand("user grant-role", "NAME ROLE", 2, "Grant a role to a user", RunGrantRole);
  grant.details = "With several roles a user may do what any of them allows.\n";
  grant.examples = "  kvctl user grant-role app apps\n";
  Command revoke =
      FixedCommand("user revoke-role", "NAME ROLE", 2, "Revoke a role from a user", RunRevokeRole);
  revoke.examples = "  kvctl user revoke-role app apps\n";
  return {AddCommand(), remove, get, list, passwd, grant, revoke};
}

}  // namespace keelson::kvctl
