#include "kvctl/apps/config_output.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/json_indent.h"
#include "cluster/compose/applied.h"
#include "cluster/compose/template.h"
#include "cluster/compose/written.h"
#include "kvctl/apps/verbs.h"
#include "kvctl/output/table.h"
#include "kvctl/output/yaml.h"

namespace keelson::kvctl {
namespace {

using VariableUses = std::map<std::string, compose::VariableUse>;

// Moves these members to the front of each item of the service's list `key`.
void PutFirst(const char* key, const std::vector<std::string>& order, JsonValue* service) {
  JsonValue* const list = service->Find(key);
  if (list == nullptr) return;
  const auto rank = [&order](const auto& member) { return std::ranges::find(order, member.first); };
  for (JsonValue& item : list->items) std::ranges::stable_sort(item.members, {}, rank);
}

void ArrangeAsCompose(JsonValue* file) {
  for (auto& [name, service] : file->Find("services")->members) {
    PutFirst("ports", {"name", "mode", "host_ip", "target", "published", "protocol"}, &service);
    PutFirst("volumes", {"type", "source", "target", "read_only"}, &service);
    JsonValue* const networks = service.Find("networks");
    if (networks == nullptr) continue;
    for (auto& [network, use] : networks->members) {
      if (use.members.empty()) use = JsonValue();
    }
  }
}

void CollectVariables(const JsonValue& value, VariableUses* uses) {
  const auto add = [uses](const std::string& text) {
    for (const compose::VariableUse& use : compose::VariablesIn(text)) {
      compose::VariableUse& known = uses->try_emplace(use.name, use).first->second;
      known.is_required |= use.is_required;
      if (known.fallback.empty()) known.fallback = use.fallback;
      if (known.replacement.empty()) known.replacement = use.replacement;
    }
  };
  add(value.text);
  for (const JsonValue& item : value.items) CollectVariables(item, uses);
  for (const auto& [name, member] : value.members) {
    add(name);  // It may come from a list such as `environment`.
    CollectVariables(member, uses);
  }
}

std::string VariableTable(const VariableUses& uses) {
  Table table({"NAME", "REQUIRED", "DEFAULT VALUE", "ALTERNATE VALUE"});
  for (const auto& [name, use] : uses)
    table.Row({name, use.is_required ? "true" : "false", use.fallback, use.replacement});
  std::ostringstream text;
  table.Print(/*colour=*/false, text);
  return text.str();
}

}  // namespace

std::string ProjectText(const Invocation& invocation, const compose::Project& project) {
  const ParsedFlags& flags = invocation.flags();
  std::error_code ignored;
  std::string directory =
      invocation.is_compose() ? "" : std::filesystem::current_path(ignored).string();
  if (flags.Bool("no-path-resolution")) directory = project.directory;
  const bool is_raw = flags.Bool("no-interpolate");
  JsonValue file =
      is_raw ? compose::WithPathsFrom(project, directory) : compose::AsFile(project, directory);
  if (invocation.is_compose()) ArrangeAsCompose(&file);
  if (invocation.is_compose() && is_raw) compose::SortMembers(&file);
  if (FormatOf(invocation) != "json") return ToYaml(file, YamlStyle::kPlain);
  return (invocation.is_compose() ? ToIndentedJson(file) : ToJson(file)) + "\n";
}

std::string VariablesText(const Invocation& invocation, const compose::Project& project) {
  VariableUses uses;
  CollectVariables(project.model, &uses);
  JsonValue all = JsonValue::Object();
  for (const auto& [name, use] : uses) {
    all.Set(name, JsonValue::Object({{"Name", JsonValue::Text(name)},
                                     {"DefaultValue", JsonValue::Text(use.fallback)},
                                     {"PresenceValue", JsonValue::Text(use.replacement)},
                                     {"Required", JsonValue::Bool(use.is_required)}}));
  }
  if (FormatOf(invocation) == "json") return ToIndentedJson(all, "    ") + "\n";
  if (invocation.flags().String("format") != "yaml") return VariableTable(uses);
  std::string text;
  for (const auto& [name, fields] : all.members) {
    absl::StrAppend(&text, name, ":\n");
    for (const auto& [key, value] : fields.members) {
      absl::StrAppend(&text, "    ", absl::AsciiStrToLower(key), ": ",
                      ToYaml(value, YamlStyle::kPlain));
    }
  }
  return text;
}

}  // namespace keelson::kvctl
