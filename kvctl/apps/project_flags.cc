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
       .help = "compose file to use instead of compose.yaml; later files override earlier ones",
       .short_name = "f"},
      {.name = "project-name",
       .kind = Kind::kString,
       .value_name = "NAME",
       .help = "application name; the default is the file's `name` or its directory",
       .short_name = "p"},
      {.name = "profile",
       .kind = Kind::kWords,
       .value_name = "PROFILE",
       .help = "enable the services of this profile; * enables all"},
      {.name = "env-file",
       .kind = Kind::kWords,
       .value_name = "FILE",
       .help = "read variables from FILE instead of .env"},
      {.name = "project-directory",
       .kind = Kind::kString,
       .value_name = "DIRECTORY",
       .help = "base of relative paths; the default is the first file's directory"}};
  flags.insert(flags.end(), std::make_move_iterator(own.begin()),
               std::make_move_iterator(own.end()));
  return flags;
}

FlagSpec IndexFlag() {
  return {.name = "index",
          .kind = Kind::kInt,
          .value_name = "NUMBER",
          .help = "replica of the service; 0 selects any",
          .fallback = "0"};
}

std::optional<int64_t> SlotOfIndex(const ParsedFlags& flags) {
  const int64_t index = flags.Int("index");
  return index != 0 ? std::optional(index) : std::nullopt;
}

absl::StatusOr<compose::Project> LoadProject(const Invocation& invocation,
                                             std::vector<std::string> services) {
  const ParsedFlags& flags = invocation.flags();
  std::error_code ignored;
  compose::Options options{.files = flags.List("file"),
                           .env_files = flags.List("env-file"),
                           .profiles = flags.List("profile"),
                           .project_name = flags.String("project-name"),
                           .project_directory = flags.String("project-directory"),
                           .current_directory = std::filesystem::current_path(ignored).string(),
                           .variables = invocation.environment().all_variables};
  options.services = std::move(services);
  return compose::Load(options, *compose::DiskFiles(invocation.in()));
}

void PrintNotices(const Invocation& invocation, const compose::Project& project) {
  for (const compose::Notice& notice : project.notices) invocation.err() << notice.Text() << "\n";
}

absl::StatusOr<compose::Package> LoadPackage(const Invocation& invocation) {
  const auto project = LoadProject(invocation, invocation.arguments());
  if (!project.ok()) return project.status();
  PrintNotices(invocation, *project);
  auto package = compose::Pack(*project, *compose::DiskFiles(invocation.in()));
  if (!package.ok()) return package.status();
  for (const std::string& remark : package->remarks) invocation.err() << remark << "\n";
  return package;
}

absl::StatusOr<model::AppId> ProjectName(const Invocation& invocation) {
  const std::string& given = invocation.flags().String("project-name");
  if (!given.empty()) return model::AppId(given);
  const auto project = LoadProject(invocation);
  if (project.ok()) return model::AppId(project->name);
  if (!absl::IsNotFound(project.status())) return project.status();
  return absl::NotFoundError(
      "there is no compose file here; name the application with -p NAME (`kvctl ls` lists them)");
}

}  // namespace keelson::kvctl
