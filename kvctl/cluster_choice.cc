#include "kvctl/cluster_choice.h"

#include <ostream>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/escape.h"
#include "base/flag_reader.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/cli/settings.h"
#include "kvctl/compose/verbs.h"

namespace keelson::kvctl {
namespace {

// A command that is not listed here counts as a change.
bool MayChangeCluster(const Command& command) {
  constexpr const char* kReadingVerbs[] = {
      "backups",  "can-i",      "diff",   "doctor",  "events",  "export",  "get",   "hashkv",
      "health",   "history",    "images", "inspect", "jobs",    "list",    "logs",  "ls",
      "moves",    "plan",       "port",   "ps",      "save",    "stat",    "stats", "status",
      "template", "timetolive", "top",    "tree",    "version", "volumes", "watch", "why"};
  const std::string verb = command.name.substr(command.name.rfind(' ') + 1);
  return command.asks_members && !absl::c_linear_search(kReadingVerbs, verb);
}

std::string ContextOf(const ParsedFlags& flags) {
  return flags.String("context").empty() ? "default" : flags.String("context");
}

bool NamesMembers(const ParsedFlags& flags) {
  return flags.Given("endpoints") || flags.Given("discovery-srv");
}

// Returns nothing if that cannot be known before the command runs.
std::optional<bool> ProjectHasProfile(const std::string& name, const ParsedFlags& flags,
                                      const Environment& environment) {
  // The standard input can be read only once.
  if (absl::c_linear_search(flags.List("file"), "-")) return std::nullopt;
  const auto project = LoadProject(flags, environment, {});
  if (!project.ok() && !absl::IsNotFound(project.status())) return std::nullopt;
  return project.ok() && absl::c_linear_search(project->profiles, name);
}

absl::Status CheckServiceProfiles(const Command& command, const ParsedFlags& flags,
                                  const Profiles& clusters, const Environment& environment) {
  for (const std::string& name : flags.List("profile")) {
    if (name == "*" || name == ContextOf(flags)) continue;
    if (clusters.named.contains(name)) {
      // A script of Docker Compose can name its cluster only in the environment.
      const bool is_clear = !flags.String("context").empty() &&
                            ProjectHasProfile(name, flags, environment).value_or(false);
      if (!is_clear) return AmbiguousProfileError(name);
    } else if (clusters.named.size() > 1 && MayChangeCluster(command) &&
               !ProjectHasProfile(name, flags, environment).value_or(true)) {
      return absl::InvalidArgumentError(absl::StrCat(
          "--profile ", name,
          ": the compose file has no such profile, and no cluster has that "
          "name. Name the cluster with --context; `kvctl profile list` lists the clusters"));
    }
  }
  return absl::OkStatus();
}

// In `kvctl run web migrate --context staging`, the flag belongs to the program.
absl::Status CheckProgramArguments(const ParsedFlags& flags, const Profiles& clusters) {
  for (FlagReader reader(flags.arguments()); reader.Next();) {
    if (!reader.is_flag() || (reader.name() != "context" && reader.name() != "profile")) continue;
    const std::string flag = "--" + reader.name();
    const std::string name = reader.TakeValue().value_or("");
    if (!clusters.named.contains(name) || name == ContextOf(flags)) continue;
    return absl::InvalidArgumentError(
        absl::StrCat(flag, " ", name, " would be passed to the program, in the cluster ",
                     ContextOf(flags), ". Name the cluster with --context before the service"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status AmbiguousProfileError(const std::string& name) {
  return absl::InvalidArgumentError(
      absl::StrCat("--profile ", name,
                   " may mean a cluster or a profile of the compose file. For the cluster, "
                   "use --context ",
                   name, ". For the profile, also name the cluster with --context"));
}

absl::Status CheckClusterChoice(const Command& command, const ParsedFlags& flags,
                                const std::vector<std::string>& words,
                                const Environment& environment) {
  const std::string global = NameOfGlobal(command, "profile");
  if (global == "profile" || !command.asks_members) return absl::OkStatus();
  if (flags.Given("context") || flags.Given(global) || NamesMembers(flags)) return absl::OkStatus();
  const auto clusters = LoadProfiles(environment);
  if (!clusters.ok()) return clusters.status();
  absl::Status status = CheckServiceProfiles(command, flags, *clusters, environment);
  const ComposeVerb* const verb = FindComposeVerb(command.name);
  if (verb != nullptr && verb->runs_program && !absl::c_linear_search(words, "--"))
    status.Update(CheckProgramArguments(flags, *clusters));
  return status;
}

void AnnounceCluster(const Command& command, const ParsedFlags& flags,
                     const std::vector<std::string>& endpoints, const Environment& environment) {
  if (!MayChangeCluster(command)) return;
  const auto clusters = LoadProfiles(environment);
  if (!clusters.ok() || clusters->named.size() < 2) return;
  // A name would mislead if the members come from somewhere else.
  const bool is_from_environment = environment.variables.contains("KVCTL_ENDPOINTS") ||
                                   environment.variables.contains("KVCTL_DISCOVERY_SRV");
  const bool has_name = clusters->named.contains(ContextOf(flags)) && !NamesMembers(flags) &&
                        (flags.Given("context") || !is_from_environment);
  const std::string members = absl::StrJoin(endpoints, ",");
  *environment.err << "Cluster: "
                   << EscapeMessage(has_name ? absl::StrCat(ContextOf(flags), " (", members, ")")
                                             : members)
                   << "\n";
}

}  // namespace keelson::kvctl
