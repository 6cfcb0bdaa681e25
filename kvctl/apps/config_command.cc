// config: print the merged compose project.
#include <filesystem>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "cluster/compose/written.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/output/yaml.h"

namespace keelson::kvctl {
namespace {

void PrintNames(const compose::Project& project, const char* section, std::ostream& out) {
  for (const auto& [name, value] : project.model.MembersOf(section)) out << name << "\n";
}

void PrintImages(const compose::Project& project, std::ostream& out) {
  for (const auto& [name, service] : project.model.MembersOf("services")) {
    out << service.TextOf("image", absl::StrCat(project.name, "-", name)) << "\n";
  }
}

void PrintProject(const Invocation& invocation, const compose::Project& project) {
  std::error_code ignored;
  const JsonValue file = compose::AsFile(project, std::filesystem::current_path(ignored).string());
  const ParsedFlags& flags = invocation.flags();
  const bool json =
      flags.Given("format") ? flags.String("format") == "json" : flags.String("output") == "json";
  invocation.out() << (json ? ToJson(file) + "\n" : ToYaml(file, YamlStyle::kPlain));
}

ExitCode RunConfig(Invocation& invocation) {
  const auto project = LoadProject(invocation);
  if (!project.ok()) return invocation.Misused(std::string(project.status().message()));
  PrintNotices(invocation, *project);
  const ParsedFlags& flags = invocation.flags();
  if (flags.Bool("services")) {
    PrintNames(*project, "services", invocation.out());
  } else if (flags.Bool("volumes")) {
    PrintNames(*project, "volumes", invocation.out());
  } else if (flags.Bool("images")) {
    PrintImages(*project, invocation.out());
  } else if (!flags.Bool("quiet")) {
    PrintProject(invocation, *project);
  }
  return kOk;
}

}  // namespace

std::vector<Command> ConfigCommands() {
  return {
      {.name = "config",
       .arguments = "",
       .summary = "Check compose files, and print the merged project",
       .details =
           R"(Merges all files, resolves variables, profiles, `extends` and `include`, and uses the long forms.
The output is a valid compose file for this directory. The cluster is not contacted.

For each key that Keelson does not apply, a line on stderr gives the reason. A cluster profile goes
before the command: kvctl --profile prod config
)",
       .examples = R"(  kvctl config                                  compose.yaml of this directory
  kvctl config -f compose.yaml -f prod.yaml     changed by a second file
  kvctl config --profile debug --services       the names of the services that would run
  kvctl config -q && echo good
)",
       .flags = WithProjectFlags(
           {{.name = "services", .help = "print only the names of services", .fallback = "false"},
            {.name = "volumes", .help = "print only the names of volumes", .fallback = "false"},
            {.name = "images", .help = "print only the images", .fallback = "false"},
            {.name = "format",
             .kind = FlagSpec::Kind::kString,
             .value_name = "FORMAT",
             .help = "yaml or json",
             .choices = {"yaml", "json"}},
            {.name = "quiet",
             .help = "print only problems",
             .fallback = "false",
             .short_name = "q"}}),
       .run = RunConfig,
       .asks_members = false}};
}

}  // namespace keelson::kvctl
