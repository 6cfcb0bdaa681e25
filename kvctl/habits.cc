#include "kvctl/habits.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/verbs.h"
#include "kvctl/cli/settings.h"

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

// A mistyped profile of a cluster must not send the command to the default cluster.
bool IsProfileOfProject(const std::string& name, const std::vector<FlagSpec>& specs,
                        const std::vector<std::string>& flag_words,
                        const Environment& environment) {
  const auto clusters = LoadProfiles(environment);
  if (!clusters.ok() || clusters->named.contains(name)) return false;
  const auto flags = ParseFlags(specs, flag_words);
  // The standard input can be read only once.
  if (!flags.ok() || absl::c_linear_search(flags->List("file"), "-")) return false;
  const auto project = LoadProject(*flags, environment, {});
  return project.ok() && (name == "*" || absl::c_linear_search(project->profiles, name));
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
    for (const std::string shared : kSharedFlags) {
      if (flag == "--" + shared || flag == "-" + shared) {
        RenameFlag(absl::StrCat("--", kClusterPrefix, shared), &word);
      }
    }
  }
}

void ReadAmbiguousFlags(const Command& command, const Environment& environment,
                        std::vector<std::string>* words) {
  if (NameOfGlobal(command, "profile") == "profile") return;
  std::vector<FlagSpec> specs = command.flags;
  for (FlagSpec flag : GlobalFlags()) {
    flag.name = NameOfGlobal(command, flag.name);
    specs.push_back(std::move(flag));
  }
  const auto end = static_cast<std::ptrdiff_t>(FirstArgument(specs, *words));
  const std::vector<std::string> flag_words(words->begin(), words->begin() + end);
  for (size_t at = 0; at < flag_words.size(); ++at) {
    const std::string flag = FlagPart(flag_words[at]);
    const std::string value = ValueAt(flag_words, at);
    if (flag == "-p" && command.name == "run" && absl::StrContains(value, ':')) {
      RenameFlag("--publish", &(*words)[at]);
    }
    if (flag == "--cluster-profile" && IsProfileOfProject(value, specs, flag_words, environment)) {
      RenameFlag("--profile", &(*words)[at]);
    }
  }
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
