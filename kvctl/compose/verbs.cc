#include "kvctl/compose/verbs.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_join.h"
#include "base/check.h"
#include "kvctl/compose/verb_rows.h"

namespace keelson::kvctl {
namespace rows {
namespace {

FlagSpec Named(const std::string& names, FlagSpec::Kind kind, std::string value_name,
               std::string help) {
  const size_t comma = names.find(',');
  return {.name = names.substr(0, comma),
          .kind = kind,
          .value_name = std::move(value_name),
          .help = std::move(help),
          .fallback = kind == FlagSpec::Kind::kBool ? "false" : "",
          .short_name = comma == std::string::npos ? "" : names.substr(comma + 1)};
}

std::vector<FlagSpec> Globals() {
  return {
      Values("file,f", "FILE", "compose file; later files override earlier ones"),
      Value("project-name,p", "NAME", "application name"),
      Values("profile", "PROFILE", "enable the services of this profile"),
      Values("env-file", "FILE", "read variables from FILE instead of .env"),
      Alias(Value("project-directory", "DIRECTORY", "base of relative paths"), "workdir"),
      Switch("all-resources", "with `config`, also print the resources that no service uses"),
      Choice("ansi", {"auto", "never", "always"}, "when to colour the prefixes of logs"),
      Hidden(Switch("no-ansi", "same as --ansi never")),
      Choice("progress", {"auto", "tty", "plain", "quiet"},
             "progress is always plain text on stderr; quiet omits it"),
      DryRunFlag(),
      Hidden(Switch("version,v", "same as the verb `version`")),
      Switch("compatibility", "name new containers with underscores, as Compose 1 did"),
      Refuse(Value("parallel", "NUMBER",
                   "the hosts work independently; limit an update with "
                   "`deploy.update_config.parallelism`",
                   "-1")),
      Hidden(Switch("verbose", "name the files from which a deployed or printed project is read")),
      Hidden(Refuse(Values("insecure-registry", "HOST",
                           "compose files are not read from registries; download the file and "
                           "name it with -f")))};
}

}  // namespace

FlagSpec Switch(const std::string& names, std::string help) {
  return Named(names, FlagSpec::Kind::kBool, "", std::move(help));
}

FlagSpec Value(const std::string& names, std::string value_name, std::string help,
               std::string fallback) {
  FlagSpec flag = Named(names, FlagSpec::Kind::kString, std::move(value_name), std::move(help));
  flag.fallback = std::move(fallback);
  return flag;
}

FlagSpec Number(const std::string& names, std::string value_name, std::string help) {
  return Named(names, FlagSpec::Kind::kInt, std::move(value_name), std::move(help));
}

FlagSpec Values(const std::string& names, std::string value_name, std::string help) {
  return Named(names, FlagSpec::Kind::kWords, std::move(value_name), std::move(help));
}

FlagSpec Choice(const std::string& names, std::vector<std::string> choices, std::string help) {
  FlagSpec flag = Value(names, absl::StrJoin(choices, "|"), std::move(help));
  flag.choices = std::move(choices);
  return flag;
}

FlagSpec OnByDefault(FlagSpec flag) {
  flag.fallback = "true";
  return flag;
}

FlagSpec Hidden(FlagSpec flag) {
  flag.hidden = true;
  return flag;
}

FlagSpec Alias(FlagSpec flag, std::string alias) {
  flag.aliases.push_back(std::move(alias));
  return flag;
}

FlagSpec Refuse(FlagSpec flag) {
  flag.refusal = std::exchange(flag.help, "");
  if (!flag.fallback.empty()) flag.choices.push_back(flag.fallback);
  return flag;
}

FlagSpec Index() { return Number("index", "NUMBER", "replica of the service"); }

FlagSpec Timeout() {
  return Number("timeout,t", "SECONDS", "kill a container that has not stopped after this time");
}

FlagSpec Format() {
  return Value("format", "FORMAT", "table, json, or a template such as 'table {{.Name}}'");
}

}  // namespace rows

const std::vector<ComposeVerb>& ComposeVerbs() {
  static const auto* const verbs = [] {
    auto* const all = new std::vector<ComposeVerb>;
    for (const auto part : {rows::LifecycleVerbs, rows::ContainerVerbs, rows::ProjectVerbs}) {
      for (ComposeVerb& verb : part()) all->push_back(std::move(verb));
    }
    absl::c_sort(*all, [](const ComposeVerb& a, const ComposeVerb& b) { return a.name < b.name; });
    return all;
  }();
  return *verbs;
}

const ComposeVerb* FindComposeVerb(const std::string& name) {
  const std::string current = name == "convert" ? "config" : name;  // its name in Compose 2
  for (const ComposeVerb& verb : ComposeVerbs()) {
    if (verb.name == current) return &verb;
  }
  return nullptr;
}

const std::vector<FlagSpec>& ComposeGlobalFlags() {
  static const auto* const flags = new std::vector<FlagSpec>(rows::Globals());
  return *flags;
}

FlagSpec DryRunFlag() {
  return rows::Switch("dry-run", "show the plan of `up` or `create`, and change nothing");
}

std::string ComposeNameOf(const FlagSpec& flag) {
  return flag.name == kOutputFileFlag ? "output" : flag.name;
}

std::vector<FlagSpec> WithComposeFlags(const std::string& verb, std::vector<FlagSpec> own) {
  const ComposeVerb* const found = FindComposeVerb(verb);
  KEELSON_CHECK(found != nullptr, "only a verb of Compose has flags of Compose");
  for (FlagSpec flag : found->flags) {
    if (absl::c_any_of(own, [&](const FlagSpec& one) { return one.name == flag.name; })) continue;
    const bool is_taken =
        flag.short_name == "o" || flag.short_name == "w" ||
        absl::c_any_of(own, [&](const FlagSpec& one) { return one.short_name == flag.short_name; });
    if (is_taken) flag.short_name.clear();
    if (flag.name == kOutputFileFlag) flag.aliases.clear();
    flag.hidden |= !flag.refusal.empty();
    own.push_back(std::move(flag));
  }
  if (found->dry_run == ComposeVerb::DryRun::kPlan) own.push_back(DryRunFlag());
  return own;
}

}  // namespace keelson::kvctl
