// role add, delete, get, list, grant-permission, revoke-permission.
#include <ostream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/codec.h"
#include "cluster/model/confinement.h"
#include "cluster/model/keys.h"
#include "kvctl/access/access_text.h"
#include "kvctl/cli/command.h"
#include "kvctl/keys/kv_arguments.h"

namespace keelson::kvctl {
namespace {

// KEY [RANGE_END] behind the first `skipped` arguments.
absl::StatusOr<client::KeyRange> GrantedRange(const Invocation& invocation, int skipped) {
  const std::vector<std::string> keys(invocation.arguments().begin() + skipped,
                                      invocation.arguments().end());
  auto range =
      ReadRange(keys, invocation.flags().Bool("prefix"), invocation.flags().Bool("from-key"));
  if (range.ok() && range->begin().empty()) {
    return absl::InvalidArgumentError("a key cannot be empty; \"\" --prefix means all keys");
  }
  return range;
}

ExitCode RunRoleAdd(Invocation& invocation) {
  const std::string& role = invocation.arguments()[0];
  return ShowChange(invocation, invocation.client().access().AddRole(role),
                    absl::StrCat("Role ", role, " created"));
}

ExitCode RunRoleDelete(Invocation& invocation) {
  const std::string& role = invocation.arguments()[0];
  return ShowChange(invocation, invocation.client().access().DeleteRole(role),
                    absl::StrCat("Role ", role, " deleted"));
}

// A user may see an own role without being allowed to read the confinements.
ConfinedApps ConfinedAppsOf(Invocation& invocation, const client::RoleResult& role) {
  ConfinedApps confined;
  for (const client::Permission& permission : role.permissions) {
    std::string_view name = permission.range.begin();
    if (!name.starts_with(cluster_keys::kApps)) continue;
    name.remove_prefix(sizeof cluster_keys::kApps - 1);
    const auto app = model::AppId::Parse(name.substr(0, name.find('/')));
    if (!app) continue;
    const auto stored = invocation.client().kv().Get(
        client::KeyRange::Key(model::KeyFor<model::Confinement>({app->str()})));
    if (stored.ok() && stored->kvs.empty()) continue;
    const auto record =
        stored.ok() ? model::DecodeText<model::Confinement>(stored->kvs[0].value) : stored.status();
    if (record.ok()) {
      confined[app->str()] = record->allow;
    } else {
      invocation.err() << "Warning: can't read whether " << app->str()
                       << " is confined: " << record.status().message() << "\n";
    }
  }
  return confined;
}

ExitCode RunRoleGet(Invocation& invocation) {
  const std::string& role = invocation.arguments()[0];
  KVCTL_TRY_VALUE(invocation, found, invocation.client().access().GetRole(role));
  invocation.writer().Show(RoleAnswer(role, found, ConfinedAppsOf(invocation, found)));
  return kOk;
}

ExitCode RunRoleList(Invocation& invocation) {
  KVCTL_TRY_VALUE(invocation, roles, invocation.client().access().ListRoles());
  invocation.writer().Show(NamesAnswer(roles, "roles"));
  return kOk;
}

ExitCode RunRoleGrant(Invocation& invocation) {
  const std::string& role = invocation.arguments()[0];
  const std::string right = absl::AsciiStrToLower(invocation.arguments()[1]);
  KVCTL_PARSE_VALUE(invocation, range, GrantedRange(invocation, 2));
  for (const client::Right one :
       {client::Right::kRead, client::Right::kWrite, client::Right::kReadWrite}) {
    if (right != client::RightName(one)) continue;
    return ShowChange(
        invocation,
        invocation.client().access().GrantPermission(role, {.right = one, .range = range}),
        absl::StrCat("Role ", role, " updated"));
  }
  return invocation.Misused(
      absl::StrCat("\"", invocation.arguments()[1], "\": give read, write or readwrite"));
}

ExitCode RunRoleRevoke(Invocation& invocation) {
  const std::string& role = invocation.arguments()[0];
  KVCTL_PARSE_VALUE(invocation, range, GrantedRange(invocation, 1));
  return ShowChange(
      invocation, invocation.client().access().RevokePermission(role, range),
      absl::StrCat("Permission of ", RevokedRange(range), " is revoked from role ", role));
}

std::vector<FlagSpec> RangeFlags() {
  return {
      {.name = "prefix",
       .help = "every key that begins with KEY (all keys for \"\")",
       .fallback = "false"},
      {.name = "from-key", .help = "every key from KEY on, in byte order", .fallback = "false"}};
}

}  // namespace

std::vector<Command> RoleCommands() {
  Command add = FixedCommand("role add", "ROLE", 1,
                             "Create a role, which is a named set of permissions", RunRoleAdd);
  add.details = "It allows nothing until it has permissions. The role root allows everything.\n";
  add.examples = R"(  kvctl role add apps
  kvctl role grant-permission apps readwrite /app/ --prefix
  kvctl user grant-role app apps
)";
  Command remove = FixedCommand("role delete", "ROLE", 1, "Delete a role", RunRoleDelete);
  remove.details = "Its users lose it, too.\n";
  remove.examples = "  kvctl role delete apps\n";
  Command get = FixedCommand("role get", "ROLE", 1, "Show the permissions of a role", RunRoleGet);
  get.examples = "  kvctl role get apps\n";
  Command list = FixedCommand("role list", "", 0, "List the roles", RunRoleList);
  list.examples = "  kvctl role list\n";
  Command grant = FixedCommand("role grant-permission", "ROLE read|write|readwrite KEY [RANGE_END]",
                               3, "Let the users of a role read or write keys", RunRoleGrant);
  grant.details =
      R"(read allows get and watch, and write allows put and del. A transaction needs the
permissions of all its parts. The permission replaces an existing one for the same range.
)";
  grant.examples = R"(  kvctl role grant-permission apps readwrite /app/ --prefix
  kvctl role grant-permission apps read /shared/colour
  kvctl role grant-permission readers read "" --prefix
)";
  grant.flags = RangeFlags();
  grant.max_arguments = 4;
  Command revoke = FixedCommand("role revoke-permission", "ROLE KEY [RANGE_END]", 2,
                                "Revoke a permission from a role", RunRoleRevoke);
  revoke.details = "Name the range as it was granted: `kvctl role get` shows them.\n";
  revoke.examples = "  kvctl role revoke-permission apps /app/ --prefix\n";
  revoke.flags = RangeFlags();
  revoke.max_arguments = 3;
  return {add, remove, get, list, grant, revoke};
}

}  // namespace keelson::kvctl
