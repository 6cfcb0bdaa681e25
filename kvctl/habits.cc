#include "kvctl/habits.h"

#include <ostream>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/verbs.h"
#include "kvctl/cli/settings.h"
#include "kvctl/cluster_choice.h"

namespace keelson::kvctl {
namespace {

std::string FlagPart(const std::string& word) { return word.substr(0, word.find('=')); }

void RenameFlag(const std::string& name, std::string* word) {
  word->replace(0, FlagPart(*word).size(), name);
}

std::string ValueAt(const std::vector<std::string>& words, size_t at) {
  const size_t equals = words[at].find('=');
  if (equals != std::string::npos) return words[at].substr(equals + 1);
  return at + 1 < words.size() ? words[at + 1] : "";
}

// `word` is a --profile before the command, with the value `name`. It names a cluster unless the
// project has that profile, so a mistyped name does not send the command to the default cluster.
absl::Status ReadLeadingProfile(const std::string& name, const ParsedFlags& flags,
                                const Environment& environment, std::string* word) {
  const auto clusters = LoadProfiles(environment);
  // The standard input can be read only once.
  if (!clusters.ok() || absl::c_linear_search(flags.List("file"), "-")) return absl::OkStatus();
  const auto project = LoadProject(flags, environment, {});
  if (!project.ok() || (name != "*" && !absl::c_linear_search(project->profiles, name)))
    return absl::OkStatus();
  // Beside a second --profile after the command, it can only mean the cluster.
  if (clusters->named.contains(name) && !flags.Given("context"))
    return flags.Given("profile") ? absl::OkStatus() : AmbiguousProfileError(name);
  RenameFlag("--profile", word);
  return absl::OkStatus();
}

// `word` is the -p of `run`.
void ReadPortOrProject(const std::string& value, const Environment& environment,
                       std::string* word) {
  if (absl::StrContains(value, ':')) RenameFlag("--publish", word);
  if (value.empty() || !absl::c_all_of(value, absl::ascii_isdigit)) return;
  // A pipeline may name its applications by numbers.
  *environment.err << "Warning: -p " << value
                   << " names the application, as --project-name does; for a port, use --publish\n";
}

}  // namespace

void SpellOutLeadingFlags(size_t position, std::vector<std::string>* words) {
  for (size_t at = 0; at < position; ++at) {
    std::string& word = (*words)[at];
    const std::string flag = FlagPart(word);
    const bool has_value =
        flag != word || (at + 1 < position && !(*words)[at + 1].starts_with("--"));
    if (flag == "-d") RenameFlag("--discovery-srv", &word);
    if (flag == "-f" && has_value) RenameFlag("--file", &word);
    // The port of `run` and the working directory of `exec` may stand here as well.
    const std::string value = ValueAt(*words, at);
    if (flag == "-p" && has_value && !absl::StrContains(value, ':'))
      RenameFlag("--project-name", &word);
    if (flag == "-w" && has_value && !value.starts_with('/')) RenameFlag("--output", &word);
    if (flag == "--user" || flag == "-user") RenameFlag("--cluster-user", &word);
    if (flag == "--profile" || flag == "-profile") RenameFlag("--leading-profile", &word);
  }
}

absl::Status ReadAmbiguousFlags(const Command& command, const Environment& environment,
                                std::vector<std::string>* words) {
  if (NameOfGlobal(command, "profile") == "profile") return absl::OkStatus();
  std::vector<FlagSpec> specs = command.flags;
  for (FlagSpec flag : GlobalFlags()) {
    flag.name = NameOfGlobal(command, flag.name);
    specs.push_back(std::move(flag));
  }
  const auto end = static_cast<std::ptrdiff_t>(FirstArgument(specs, *words));
  const std::vector<std::string> flag_words(words->begin(), words->begin() + end);
  // Flags may follow the arguments, unless those are a program's.
  const ComposeVerb* const verb = FindComposeVerb(command.name);
  const auto flags = ParseFlags(specs, verb != nullptr && verb->runs_program ? flag_words : *words);
  absl::Status status;
  for (size_t at = 0; at < flag_words.size(); ++at) {
    const std::string flag = FlagPart(flag_words[at]);
    const std::string value = ValueAt(flag_words, at);
    if (flag == "-p" && command.name == "run") ReadPortOrProject(value, environment, &(*words)[at]);
    if (flag == "--leading-profile" && flags.ok())
      status.Update(ReadLeadingProfile(value, *flags, environment, &(*words)[at]));
  }
  return status;
}

std::optional<Command> SecondMeaningOf(const Command& command) {
  constexpr const char* kNames[] = {"events", "ls", "ps", "rm", "top"};
  if (!absl::c_linear_search(kNames, command.name)) return std::nullopt;
  return ShortFormOf(command.name);
}

std::vector<std::string> FlagsOfComposeVariables(const Environment& environment) {
  std::vector<std::string> words;
  for (const auto& [name, flag] :
       {std::pair("COMPOSE_ANSI", "--ansi="), {"COMPOSE_PROGRESS", "--progress="}}) {
    const auto found = environment.all_variables.find(name);
    if (found != environment.all_variables.end()) words.push_back(flag + found->second);
  }
  return words;
}

}  // namespace keelson::kvctl
