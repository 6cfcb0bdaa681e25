// config: print the merged compose project.
#include <ostream>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/try.h"
#include "cluster/compose/applied.h"
#include "cluster/control/apps/service_changes.h"
#include "cluster/control/deploy/offline_checks.h"
#include "cluster/model/spec_hash.h"
#include "kvctl/apps/config_output.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/verbs.h"
#include "kvctl/transfer/save_file.h"

namespace keelson::kvctl {
namespace {

std::string NamesIn(const compose::Project& project, const char* section) {
  std::string names;
  for (const auto& [name, value] : project.model.MembersOf(section))
    absl::StrAppend(&names, name, "\n");
  return names;
}

// Keeps the named services and their dependencies.
void KeepServices(const std::vector<std::string>& named, JsonValue* services) {
  std::vector<std::string> kept = named;
  for (size_t next = 0; next < kept.size(); ++next) {
    const JsonValue* const service = services->Find(kept[next]);
    if (service == nullptr) continue;
    for (const auto& [name, dependency] : service->MembersOf("depends_on")) {
      if (!absl::c_linear_search(kept, name)) kept.push_back(name);
    }
  }
  std::erase_if(services->members,
                [&kept](const auto& member) { return !absl::c_linear_search(kept, member.first); });
}

void DropUnusedResources(JsonValue* model) {
  for (const char* section : {"networks", "volumes", "configs", "secrets", "models"}) {
    std::set<std::string> used;
    for (const auto& [name, service] : model->MembersOf("services")) {
      for (const JsonValue* const user : {&service, service.Find("build")}) {
        if (user == nullptr) continue;
        for (const auto& [resource, use] : user->MembersOf(section)) used.insert(resource);
        for (const JsonValue& use : user->ItemsOf(section))
          used.insert(use.TextOf("source", use.text));
      }
    }
    JsonValue* const all = model->Find(section);
    if (all == nullptr) continue;
    std::erase_if(all->members,
                  [&used](const auto& member) { return !used.contains(member.first); });
    if (all->members.empty()) model->Remove(section);
  }
}

absl::StatusOr<std::string> HashesOf(const Invocation& invocation, compose::Project project) {
  std::set<std::string> names = absl::StrSplit(invocation.flags().String("hash"), ',');
  if (!names.contains("*")) project.selected = names;
  KEELSON_TRY_VALUE(package, compose::Pack(project, *compose::DiskFiles(invocation.in())));
  const model::ApplicationSpec& application = package.application;
  if (names.contains("*")) names = control::NamesOfServices(application);
  std::string lines;
  for (const std::string& name : names) {
    const auto service = application.services.find(name);
    if (service == application.services.end()) {
      return absl::InvalidArgumentError(absl::StrCat("there is no service \"", name, "\""));
    }
    // Compose's hash is that of the container's label. Keelson's also covers the mounted files.
    const std::string hash = invocation.is_compose()
                                 ? model::ConfigHash(*service->second, application)
                                 : model::ContainerHash(*service->second, application);
    absl::StrAppend(&lines, name, " ", hash, "\n");
  }
  return lines;
}

absl::StatusOr<std::string> ConfigText(const Invocation& invocation,
                                       const compose::Project& project) {
  const ParsedFlags& flags = invocation.flags();
  for (const char* section : {"services", "volumes", "networks"}) {
    if (flags.Bool(section)) return NamesIn(project, section);
  }
  std::string lines;
  if (flags.Given("hash")) return HashesOf(invocation, project);
  if (flags.Bool("variables")) return VariablesText(invocation, project);
  if (flags.Bool("models")) {
    for (const auto& [name, model] : project.model.MembersOf("models"))
      absl::StrAppend(&lines, model.TextOf("model", name), "\n");
  } else if (flags.Bool("profiles")) {
    for (const std::string& profile : project.profiles) absl::StrAppend(&lines, profile, "\n");
  } else if (flags.Bool("environment")) {
    for (const auto& [name, value] : project.variables)
      absl::StrAppend(&lines, name, "=", value, "\n");
  } else if (flags.Bool("images")) {
    for (const auto& [name, service] : project.model.MembersOf("services")) {
      absl::StrAppend(&lines, service.TextOf("image", absl::StrCat(project.name, "-", name)), "\n");
    }
  } else if (!flags.Bool("quiet")) {
    lines = ProjectText(invocation, project);
  }
  return lines;
}

// Returns the flag that asks for the files as they are written, or null.
const char* RawFlagOf(const ParsedFlags& flags) {
  if (flags.Bool("variables")) return "--variables";
  return flags.Bool("no-interpolate") ? "--no-interpolate" : nullptr;
}

absl::StatusOr<compose::Project> LoadForConfig(const Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  compose::Options options = LoadOptionsOf(flags, invocation.environment());
  const char* const raw = RawFlagOf(flags);
  options.interpolate = raw == nullptr;
  options.check_consistency = raw == nullptr && !flags.Bool("no-consistency");
  options.read_service_files = raw == nullptr && !flags.Bool("no-env-resolution");
  if (raw == nullptr) {
    options.services = invocation.arguments();
  } else {
    options.profiles = {"*"};
    if (flags.Given("hash"))
      return absl::InvalidArgumentError(absl::StrCat("--hash cannot be combined with ", raw));
    if (!invocation.arguments().empty()) {
      invocation.err() << "Warning: service filtering is not applied when " << raw
                       << " is set, because a variable may decide on a dependency\n";
    }
  }
  return compose::Load(options, *compose::DiskFiles(invocation.in()));
}

bool PrintsList(const ParsedFlags& flags) {
  constexpr const char* kLists[] = {"services", "volumes", "networks",   "models",
                                    "profiles", "images",  "environment"};
  return flags.Given("hash") ||
         absl::c_any_of(kLists, [&flags](const char* name) { return flags.Bool(name); });
}

absl::Status CheckServiceFiles(const compose::Project& project) {
  std::set<std::string> lines;
  for (const auto& [name, own] : project.unreadable) {
    if (project.IsSelected(name)) lines.insert(own.begin(), own.end());
  }
  return lines.empty() ? absl::OkStatus() : absl::InvalidArgumentError(absl::StrJoin(lines, "\n"));
}

// Makes those checks of `plan` that need no cluster.
absl::Status CheckDeployable(const Invocation& invocation, const compose::Project& project) {
  const auto files = compose::DiskFiles(invocation.in());
  auto package = compose::Pack(project, *files);
  if (package.ok()) {
    for (const std::string& remark : package->remarks) invocation.err() << remark << "\n";
    return control::CheckWithoutCluster(package->application);
  }
  // Scripts call Compose's `config` on machines that lack the project's secrets.
  if (!invocation.is_compose()) return package.status();
  KEELSON_TRY(compose::CheckExtensions(project, *files));
  invocation.err() << "Warning: `up` would refuse the project:\n"
                   << package.status().message() << "\n";
  return absl::OkStatus();
}

ExitCode RunConfig(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, project, LoadForConfig(invocation));
  PrintNotices(invocation, project);
  const ParsedFlags& flags = invocation.flags();
  const bool is_raw = RawFlagOf(flags) != nullptr;
  if (!is_raw && !PrintsList(flags)) {
    absl::Status valid = CheckServiceFiles(project);
    if (valid.ok() && !flags.Bool("no-consistency")) valid = CheckDeployable(invocation, project);
    if (!valid.ok()) return Misused(invocation, valid);
  }
  JsonValue& model = project.model;
  if (!is_raw && !invocation.arguments().empty())
    KeepServices(invocation.arguments(), model.Find("services"));
  if (invocation.is_compose() && !is_raw && !flags.Bool("all-resources"))
    DropUnusedResources(&model);
  if (invocation.is_compose()) {
    for (auto& [name, section] : model.members) compose::SortMembers(&section);
  }
  KVCTL_PARSE_VALUE(invocation, text, ConfigText(invocation, project));
  const std::string& name = flags.String(kOutputFileFlag);
  if (name.empty()) {
    invocation.out() << text;
    return kOk;
  }
  const auto file = SaveFile::Create(name, invocation.out());
  absl::Status status = file.ok() ? (*file)->Append(text) : file.status();
  if (status.ok()) status = (*file)->Commit();
  return status.ok() ? kOk : invocation.Report(control::Refused(status));
}

}  // namespace

std::vector<Command> ConfigCommands() {
  return {
      {.name = "config",
       .arguments = "[SERVICE...]",
       .summary = "Check compose files, and print the merged project",
       .details =
           R"(Merges all files, resolves variables, profiles, `extends` and `include`, and uses the long forms.
The output is a valid compose file for this directory.

The command contacts no cluster, and makes all checks of `kvctl plan` that need none.
--no-consistency skips them. For each key that has no effect, a line on stderr gives the reason.
)",
       .examples = R"(  kvctl config                                  compose.yaml of this directory
  kvctl config -f compose.yaml -f prod.yaml     changed by a second file
  kvctl config --profile debug --services       the names of the services that would run
  kvctl config -q && echo good
)",
       .flags = WithProjectFlags(WithComposeFlags("config", {})),
       .max_arguments = -1,
       .run = RunConfig,
       .asks_members = false}};
}

}  // namespace keelson::kvctl
