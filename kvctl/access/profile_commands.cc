// profile list.
#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "kvctl/cli/command.h"
#include "kvctl/cli/settings.h"

namespace keelson::kvctl {
namespace {

// What the file says, but for secrets.
std::string Shown(const std::string& name, const std::string& value) {
  for (const FlagSpec& flag : GlobalFlags()) {
    if (flag.name == name && IsSecret(flag, value)) return "(hidden)";
  }
  return value;
}

std::string SettingsText(const Settings& settings) {
  std::string text;
  for (const auto& [name, value] : settings) {
    absl::StrAppend(&text, text.empty() ? "" : " ", "--", name, "=", Shown(name, value));
  }
  return text;
}

ExitCode RunProfileList(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, profiles, LoadProfiles(invocation.environment()));
  Answer answer{.columns = {"PROFILE", "FLAGS"}};
  JsonArray array;
  for (const auto& [name, settings] : profiles.named) {
    absl::StrAppend(&answer.plain, name, " ", SettingsText(settings), "\n");
    answer.rows.push_back({name, SettingsText(settings)});
    JsonObject set;
    for (const auto& [flag, value] : settings) set.Text(flag, Shown(flag, value));
    array.Raw(JsonObject().Text("name", name).Raw("flags", set.Done()).Done());
  }
  answer.json = JsonObject().Text("file", profiles.path).Raw("profiles", array.Done()).Done();
  invocation.writer().Show(answer);
  return kOk;
}

}  // namespace

std::vector<Command> ProfileCommands() {
  return {{.name = "profile list",
           .summary = "List your profiles, which hold the settings for each cluster",
           .details =
               R"(The file is $XDG_CONFIG_HOME/keelson/kvctl.conf, or ~/.config/keelson/kvctl.conf:

  [default]                                   used without --context
  endpoints = 127.0.0.1:2379
  [prod]
  endpoints = 10.0.0.1:2379,10.0.0.2:2379     or discovery-srv = example.com
  command-timeout = 10s                       every global flag can be set
  user = app                                  asks for the password, unless `password` is set

A flag on the command line wins over the environment, that over the profile. Only you may write
the file, nor may others read it if a password is in it. --context also wins over KVCTL_ENDPOINTS.
)",
           .examples = R"(  kvctl profile list
  kvctl --context prod endpoint status
  KVCTL_CONTEXT=prod kvctl get greeting
)",
           .default_output = OutputFormat::kTable,
           .run = RunProfileList,
           .asks_members = false}};
}

}  // namespace keelson::kvctl
