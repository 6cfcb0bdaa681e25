#include "kvctl/apps/project_flags.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <ostream>
#include <utility>

#include "absl/strings/str_join.h"
#include "cluster/compose/sources.h"
#include "cluster/control/deploy/later_fixes.h"
#include "cluster/control/finalized.h"
#include "kvctl/apps/former_name.h"
#include "kvctl/compose/verb_rows.h"

namespace keelson::kvctl {

namespace {

using Kind = FlagSpec::Kind;

// Release d3e5289 would compute another hash for a corrected service, and replace its containers.
void HoldBackUntilFinalized(const Invocation& invocation, model::ApplicationSpec* application) {
  std::optional<bool> is_finalized;
  for (auto& [name, spec] : application->services) {
    model::ServiceSpec held = *spec;
    const std::vector<std::string> fixes = control::HoldBackLaterFixes({}, &held);
    if (fixes.empty()) continue;
    // A cluster that does not respond stores nothing either.
    if (!is_finalized) is_finalized = control::IsFinalized(invocation.client()).value_or(true);
    if (*is_finalized) return;
    spec = std::move(held);
    for (const std::string& fix : fixes)
      invocation.err() << name << ": after `kvctl upgrade --finalize` and its next change, " << fix
                       << "\n";
  }
}

}  // namespace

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
  // `logs -f` follows, as in Docker, so --file has no short form there.
  for (FlagSpec& flag : flags) {
    const auto same = [&flag](const FlagSpec& one) { return one.short_name == flag.short_name; };
    if (std::any_of(own.begin(), own.end(), same)) flag.short_name.clear();
  }
  flags.insert(flags.end(), std::make_move_iterator(own.begin()),
               std::make_move_iterator(own.end()));
  return flags;
}

FlagSpec IndexFlag() { return rows::Index(); }

std::optional<int64_t> SlotOfIndex(const ParsedFlags& flags) {
  const int64_t index = flags.Int("index");
  return index != 0 ? std::optional(index) : std::nullopt;
}

absl::StatusOr<compose::Project> LoadProject(const Invocation& invocation,
                                             std::vector<std::string> services) {
  return LoadProject(invocation.flags(), invocation.environment(), std::move(services));
}

bool SelectsProject(const ParsedFlags& flags) {
  return flags.Given("project-name") || flags.Given("file") || flags.Given("project-directory") ||
         flags.Given("env-file") || flags.Given("profile");
}

compose::Options LoadOptionsOf(const ParsedFlags& flags, const Environment& environment) {
  std::error_code ignored;
  compose::Options options{.files = flags.List("file"),
                           .env_files = flags.List("env-file"),
                           .profiles = flags.List("profile"),
                           .project_name = flags.String("project-name"),
                           .project_directory = flags.String("project-directory"),
                           .current_directory = std::filesystem::current_path(ignored).string(),
                           .variables = environment.all_variables};
  if (flags.IsOn("compatibility")) options.variables["COMPOSE_COMPATIBILITY"] = "true";
  return options;
}

absl::StatusOr<compose::Project> LoadProject(const ParsedFlags& flags,
                                             const Environment& environment,
                                             std::vector<std::string> services) {
  compose::Options options = LoadOptionsOf(flags, environment);
  options.services = std::move(services);
  return compose::Load(options, *compose::DiskFiles(*environment.in));
}

compose::Variables ProjectVariables(const Invocation& invocation) {
  const compose::Options options = LoadOptionsOf(invocation.flags(), invocation.environment());
  compose::Findings ignored;
  const auto sources =
      compose::FindSources(options, *compose::DiskFiles(invocation.in()), &ignored);
  return sources.ok() ? sources->variables : options.variables;
}

void PrintNotices(const Invocation& invocation, const compose::Project& project) {
  if (invocation.flags().IsOn("verbose")) {
    invocation.err() << "The project " << project.name << " in " << project.directory
                     << " is read from " << absl::StrJoin(project.files, ", ") << "\n";
  }
  for (const compose::Notice& notice : project.notices) invocation.err() << notice.Text() << "\n";
}

absl::StatusOr<compose::Package> LoadPackage(const Invocation& invocation) {
  const auto project = LoadProject(invocation, invocation.arguments());
  if (!project.ok()) return project.status();
  return PackProject(invocation, *project);
}

absl::StatusOr<compose::Package> PackProject(const Invocation& invocation,
                                             const compose::Project& project) {
  PrintNotices(invocation, project);
  for (const char* name : {"COMPOSE_PARALLEL_LIMIT", "COMPOSE_STATUS_STDOUT"}) {
    if (!invocation.is_compose() || !project.variables.contains(name)) continue;
    invocation.err() << "Warning: " << name << " has no effect on a cluster; unset it\n";
  }
  auto package = compose::Pack(project, *compose::DiskFiles(invocation.in()));
  if (!package.ok()) return package.status();
  HoldBackUntilFinalized(invocation, &package->application);
  package->former_name = ReadFormerName(project.directory);
  for (const std::string& remark : package->remarks) invocation.err() << remark << "\n";
  return package;
}

absl::StatusOr<model::AppId> ProjectName(const Invocation& invocation) {
  const std::string& given = invocation.flags().String("project-name");
  if (!given.empty()) return model::AppId(given);
  const auto project = LoadProject(invocation);
  if (project.ok()) return model::AppId(project->name);
  if (!absl::IsNotFound(project.status())) return project.status();
  const auto& variables = invocation.environment().all_variables;
  const auto name = variables.find("COMPOSE_PROJECT_NAME");
  if (name != variables.end() && !name->second.empty()) return model::AppId(name->second);
  return absl::NotFoundError(
      "there is no compose file here; name the application with -p NAME (`kvctl ls` lists them)");
}

}  // namespace keelson::kvctl
