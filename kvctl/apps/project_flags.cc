#include "kvctl/apps/project_flags.h"

#include <filesystem>
#include <iterator>
#include <ostream>
#include <utility>

namespace keelson::kvctl {

using Kind = FlagSpec::Kind;

std::vector<FlagSpec> WithProjectFlags(std::vector<FlagSpec> own) {
  std::vector<FlagSpec> flags = {
      {.name = "file",
       .kind = Kind::kWords,
       .value_name = "FILE",
       .help = "the compose file, in place of compose.yaml; each further one changes those before",
       .short_name = "f"},
      {.name = "project-name",
       .kind = Kind::kString,
       .value_name = "NAME",
       .help = "what the application is called, in place of `name` or its directory",
       .short_name = "p"},
      {.name = "profile",
       .kind = Kind::kWords,
       .value_name = "PROFILE",
       .help = "have the services of this profile, too; * for all"},
      {.name = "env-file",
       .kind = Kind::kWords,
       .value_name = "FILE",
       .help = "read variables from FILE in place of .env"},
      {.name = "project-directory",
       .kind = Kind::kString,
       .value_name = "DIRECTORY",
       .help = "where relative paths begin, in place of the first file's directory"}};
  flags.insert(flags.end(), std::make_move_iterator(own.begin()),
               std::make_move_iterator(own.end()));
  return flags;
}

compose::Options ProjectOptions(const Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  std::error_code ignored;
  return {.files = flags.List("file"),
          .env_files = flags.List("env-file"),
          .profiles = flags.List("profile"),
          .project_name = flags.String("project-name"),
          .project_directory = flags.String("project-directory"),
          .current_directory = std::filesystem::current_path(ignored).string(),
          .variables = invocation.environment().all_variables};
}

absl::StatusOr<compose::Project> LoadProject(const Invocation& invocation,
                                             std::vector<std::string> services) {
  compose::Options options = ProjectOptions(invocation);
  options.services = std::move(services);
  return compose::Load(options, *compose::DiskFiles(invocation.in()));
}

void PrintNotices(const Invocation& invocation, const compose::Project& project) {
  for (const compose::Notice& notice : project.notices) invocation.err() << notice.Text() << "\n";
}

}  // namespace keelson::kvctl
