// auth enable, disable, status, can-i.
#include <ostream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "cluster/model/codec.h"
#include "cluster/registry/layouts.h"
#include "kvctl/access/access_text.h"
#include "kvctl/cli/command.h"
#include "kvctl/keys/kv_arguments.h"

namespace keelson::kvctl {
namespace {

using client::Right;

constexpr char kRoot[] = "root";

// As etcdctl does: the user root gets the role root if it has not.
absl::StatusOr<client::AccessChange> EnableWithRootRole(const client::Access& access) {
  auto enabled = access.Enable();
  if (!absl::StrContains(enabled.status().message(), "root user does not have root role")) {
    return enabled;
  }
  auto added = access.AddRole(kRoot);
  const bool there = absl::StrContains(added.status().message(), "role name already exists");
  if (!added.ok() && !there) return added;
  const auto granted = access.GrantRole(kRoot, kRoot);
  return granted.ok() ? access.Enable() : granted;
}

// With permissions on, hosts cannot write outside /keelson/, so readers would keep dead addresses.
absl::Status CheckExportsCanContinue(const client::Client& client) {
  const auto stored = client.kv().Get(client::KeyRange::Key(model::RegistrySetting::kKeys));
  // The call that follows reports a store that does not respond.
  if (!stored.ok() || stored->kvs.empty()) return absl::OkStatus();
  const auto setting = model::DecodeText<model::RegistrySetting>(stored->kvs[0].value);
  const auto access = client.access().Status();
  if (!setting.ok() || !access.ok() || access->enabled) return absl::OkStatus();
  for (const registry::Layout& layout : registry::kLayouts) {
    const std::optional<std::string>& prefix = *setting.*layout.prefix;
    if (!prefix || prefix->starts_with(registry::kOwnExports)) continue;
    return client::WithOutcome(
        absl::FailedPreconditionError(absl::StrCat(
            "with permissions on, the export below ", *prefix,
            " would stop changing; first run `kvctl service config --", layout.name, " ",
            registry::kOwnExports, layout.usual_prefix, "`, and give its readers that prefix")),
        client::Outcome::kFailed);
  }
  return absl::OkStatus();
}

ExitCode RunEnable(Invocation& invocation) {
  KVCTL_TRY(invocation, CheckExportsCanContinue(invocation.client()));
  const auto enabled = EnableWithRootRole(invocation.client().access());
  const ExitCode code = ShowChange(invocation, enabled, "Authentication Enabled");
  if (enabled.ok() && invocation.err_is_terminal()) {
    invocation.err() << "Every client now needs a user: kvctl --user root user list\n";
  }
  return code;
}

ExitCode RunDisable(Invocation& invocation) {
  return ShowChange(invocation, invocation.client().access().Disable(), "Authentication Disabled");
}

ExitCode RunAuthStatus(Invocation& invocation) {
  KVCTL_TRY_VALUE(invocation, status, invocation.client().access().Status());
  const std::string revision = absl::StrCat(status.revision);
  invocation.writer().Show(
      {.plain = absl::StrCat("Authentication Status: ", status.enabled ? "true" : "false",
                             "\nAuthRevision: ", revision, "\n"),
       .columns = {"ENABLED", "REVISION"},
       .rows = {{status.enabled ? "yes" : "no", revision}},
       .json = JsonObject()
                   .Raw("header", HeaderJson(status.header))
                   .SomeBool("enabled", status.enabled)
                   .SomeUint("authRevision", status.revision)
                   .Done()});
  return kOk;
}

// What the verbs of kvctl need.
struct Verb {
  const char* name;
  Right right;
};
constexpr Verb kVerbs[] = {
    {"get", Right::kRead}, {"watch", Right::kRead}, {"put", Right::kWrite}, {"del", Right::kWrite}};

const Verb* FindVerb(const std::string& name) {
  for (const Verb& verb : kVerbs) {
    if (name == verb.name) return &verb;
  }
  return nullptr;
}

ExitCode RunCanI(Invocation& invocation) {
  std::vector<std::string> words = invocation.arguments();
  std::string user;
  // A user may be called like a verb.
  const bool names_user =
      FindVerb(words[0]) == nullptr || (words.size() > 2 && FindVerb(words[1]) != nullptr);
  if (names_user) {
    user = words[0];
    words.erase(words.begin());
  }
  const Verb* verb = words.size() < 2 ? nullptr : FindVerb(words[0]);
  if (verb == nullptr) {
    return invocation.Misused("name an operation (get, watch, put or del) and a KEY");
  }
  KVCTL_PARSE_VALUE(invocation, range,
                    ReadRange({words.begin() + 1, words.end()}, invocation.flags().Bool("prefix"),
                              invocation.flags().Bool("from-key")));
  KVCTL_TRY_VALUE(invocation, may,
                  invocation.client().access().May(user, {.right = verb->right, .range = range}));
  const std::string word = may.allowed ? "yes" : "no";
  invocation.writer().Show(
      {.plain = absl::StrCat(word, ": ", may.reason, "\n"),
       .columns = {"ALLOWED", "WHY"},
       .rows = {{word, may.reason}},
       .json = JsonObject().Bool("allowed", may.allowed).Text("reason", may.reason).Done()});
  return may.allowed ? kOk : kFailed;
}

Command CanICommand() {
  return {.name = "auth can-i",
          .arguments = "[USER] get|watch|put|del KEY [RANGE_END]",
          .summary = "Check whether a user has a permission, and explain the result",
          .details =
              R"(USER defaults to your own user, and only root may check other users. The command
also works while authentication is disabled, so you can test permissions first. The exit code is 0
for yes and 1 for no.
)",
          .examples = R"(  kvctl auth can-i app get /app/ --prefix
  kvctl --user app auth can-i put /app/colour
)",
          .flags = {{.name = "prefix",
                     .help = "every key that begins with KEY (all keys for \"\")",
                     .fallback = "false"},
                    {.name = "from-key",
                     .help = "every key from KEY on, in byte order",
                     .fallback = "false"}},
          .min_arguments = 2,
          .max_arguments = 4,
          .run = RunCanI};
}

}  // namespace

std::vector<Command> AuthCommands() {
  return {{.name = "auth enable",
           .summary = "Enable authentication, so that every client needs a user",
           .details =
               R"(The user root must exist. It gets the role root, which has all permissions. Give
each program a user beforehand, because clients without one are refused from then on. `kvctl auth
can-i` checks a user's permissions, and docs/security/users.md describes all steps.
)",
           .examples = R"(  kvctl user add root                         asks for a password
  kvctl auth enable
  kvctl --user root user list                 from now on
)",
           .run = RunEnable},
          {.name = "auth disable",
           .summary = "Disable authentication and the permissions of users",
           .details = "Users, roles and passwords stay.\n",
           .examples = "  kvctl --user root auth disable\n",
           .run = RunDisable},
          {.name = "auth status",
           .summary = "Show whether authentication is enabled",
           .details = "The revision grows with every change of users and roles.\n",
           .examples = "  kvctl auth status\n",
           .run = RunAuthStatus},
          CanICommand()};
}

}  // namespace keelson::kvctl
