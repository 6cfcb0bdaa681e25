// Determines which buttons a page shows. The store and the agents still authorize every change.
#include "absl/strings/escaping.h"
#include "base/try.h"
#include "client/keelson/identity.h"
#include "cluster/model/keys.h"
#include "kvctl/cli/settings.h"
#include "kvctl/ui/call.h"

namespace keelson::kvctl::ui {
namespace {

struct GuardedAction {
  std::string_view name;
  // An agent asks for the roles of the certificate's user, even while authentication is off.
  bool calls_agent;
  client::KeyRange (*written_keys)(const std::string& subject);
};

client::KeyRange KeysOfApp(const std::string& app) {
  return client::KeyRange::Prefix(model::AppPrefix(model::AppId(app)));
}

client::KeyRange ExecKeyOfApp(const std::string& app) {
  return client::KeyRange::Key(model::ExecKey(model::AppId(app)));
}

client::KeyRange KeyItself(const std::string& key) { return client::KeyRange::Key(key); }

constexpr GuardedAction kGuardedActions[] = {
    {.name = "deploy", .calls_agent = false, .written_keys = KeysOfApp},
    {.name = "undelete", .calls_agent = true, .written_keys = KeysOfApp},
    {.name = "exec", .calls_agent = true, .written_keys = ExecKeyOfApp},
    {.name = "write", .calls_agent = false, .written_keys = KeyItself}};

enum class Allowance { kNothing, kByRoles, kEverything };

absl::StatusOr<Allowance> AllowanceFor(const Call& call, const GuardedAction& action) {
  if (action.calls_agent) {
    const std::string directory = IdentityOf(call.backend().session.invocation().flags());
    if (directory.empty()) return Allowance::kNothing;
    KEELSON_TRY_VALUE(identity, client::LoadIdentity(directory));
    return identity.role == "admin" ? Allowance::kEverything : Allowance::kByRoles;
  }
  // This call succeeds only for root, or while authentication is off.
  const absl::Status asked = call.client().access().Status().status();
  if (absl::IsPermissionDenied(asked)) return Allowance::kByRoles;
  KEELSON_TRY(asked);
  return Allowance::kEverything;
}

Result PermittedSubjects(const Call& call, const GuardedAction& action) {
  KEELSON_TRY_VALUE(subjects, call.Texts("subjects"));
  KEELSON_TRY_VALUE(allowance, AllowanceFor(call, action));
  const std::string user = action.calls_agent ? call.backend().context.user : "";
  JsonArray permitted;
  for (const std::string& encoded : subjects) {
    std::string subject;
    if (!absl::Base64Unescape(encoded, &subject))
      return absl::InvalidArgumentError("subjects must be in base64");
    if (allowance == Allowance::kByRoles) {
      KEELSON_TRY_VALUE(may, call.client().access().May(
                                 user, {client::Right::kWrite, action.written_keys(subject)}));
      if (!may.allowed) continue;
    }
    if (allowance != Allowance::kNothing) permitted.Raw(JsonString(encoded));
  }
  return JsonObject().Raw("subjects", permitted.Done());
}

}  // namespace

Result PermittedCall(Call& call) {
  const std::string name = call.arguments().TextOf("action");
  for (const GuardedAction& action : kGuardedActions) {
    if (action.name == name) return PermittedSubjects(call, action);
  }
  return absl::InvalidArgumentError("the console has no such action");
}

}  // namespace keelson::kvctl::ui
