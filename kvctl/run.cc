#include "kvctl/run.h"

#include <algorithm>
#include <optional>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/nearest.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/verbs.h"
#include "kvctl/cli/settings.h"
#include "kvctl/cluster_choice.h"
#include "kvctl/compose/command_line.h"
#include "kvctl/compose/completion.h"
#include "kvctl/compose/reference.h"
#include "kvctl/habits.h"
#include "kvctl/help.h"
#include "kvctl/invoke.h"

namespace keelson::kvctl {
namespace {

// The command that `words` begin with, and how many words name it.
struct Chosen {
  const Command* command = nullptr;
  std::string group = {};  // when only a group was named
  std::vector<std::string> rest = {};
  size_t position = 0;  // in `rest`, of the first word after the command
};

// Takes the word at `at` out of `words`.
std::string Take(std::vector<std::string>& words, size_t at) {
  std::string word = words[at];
  words.erase(words.begin() + static_cast<std::ptrdiff_t>(at));
  return word;
}

// Those that may come before a command.
std::vector<FlagSpec> LeadingFlags() {
  std::vector<FlagSpec> flags = GlobalFlags();
  flags.insert(flags.end(), EtcdctlFlags().begin(), EtcdctlFlags().end());
  return flags;
}

Chosen ChooseAfter(const std::vector<FlagSpec>& flags, std::vector<std::string> words) {
  Chosen chosen;
  const size_t at = FirstArgument(flags, words);
  if (at >= words.size()) {
    chosen.rest = std::move(words);
    return chosen;
  }
  std::string name = Take(words, at);
  const size_t second = at + FirstArgument(flags, {words.begin() + at, words.end()});
  // After a group that is also a command, such as `backup`, the next word may be an argument.
  if (IsGroup(name) && second < words.size() &&
      (FindCommand(name) == nullptr || FindCommand(name + " " + words[second]) != nullptr)) {
    absl::StrAppend(&name, " ", Take(words, second));
  }
  SpellOutLeadingFlags(at, &words);
  chosen.position = at;
  chosen.command = FindCommand(name);
  if (chosen.command == nullptr) chosen.group = name;
  chosen.rest = std::move(words);
  return chosen;
}

// As in Docker Compose, the flags that select a project may come before the command.
Chosen Choose(const std::vector<std::string>& words) {
  Chosen chosen = ChooseAfter(LeadingFlags(), words);
  if (chosen.command != nullptr) return chosen;
  Chosen after_project = ChooseAfter(WithProjectFlags(LeadingFlags()), words);
  return after_project.command != nullptr ? after_project : chosen;
}

// Leaves out the arguments of a program in a container: `kvctl exec db psql -h primary`.
std::vector<std::string> OwnWords(const Chosen& chosen) {
  std::vector<std::string> words = chosen.rest;
  const ComposeVerb* const verb = chosen.command ? FindComposeVerb(chosen.command->name) : nullptr;
  if (verb == nullptr || !verb->runs_program) return words;
  std::vector<FlagSpec> flags = chosen.command->flags;
  for (const FlagSpec& flag : LeadingFlags()) flags.push_back(flag);
  words.resize(std::min(words.size(), FirstArgument(flags, words) + 2));
  return words;
}

bool Contains(const std::vector<std::string>& words, std::initializer_list<const char*> wanted) {
  for (const std::string& word : words) {
    if (word == "--") return false;
    for (const char* one : wanted) {
      if (word == one) return true;
    }
  }
  return false;
}

// Names that other tools have for something, and what to say of them.
struct Elsewhere {
  const char* name;
  const char* hint;
};
constexpr Elsewhere kElsewhere[] = {
    {"snapshot status", "`kvd snapshot status FILE` does that"},
    {"snapshot restore", "`kvd snapshot restore FILE` does that, where the member will run"},
    {"set", "`kvctl put KEY VALUE` stores a value"},
    {"ls", "`kvctl tree`, or `kvctl get PREFIX --prefix --keys-only`"},
    {"rm", "`kvctl del KEY` deletes"},
    {"delete", "`kvctl del KEY` deletes"},
};

std::string HintFor(const std::string& name) {
  for (const Elsewhere& elsewhere : kElsewhere) {
    if (name == elsewhere.name) return absl::StrCat(": ", elsewhere.hint);
  }
  std::vector<std::string> names;
  for (const Command& command : AllCommands()) names.push_back(command.name);
  const std::string nearest = Nearest(name, names);
  return nearest.empty() ? "" : absl::StrCat("; did you mean \"", nearest, "\"?");
}

ExitCode UnknownCommand(const std::string& name, const Environment& environment) {
  if (IsGroup(name)) {
    PrintGroupHelp(name, *environment.err);
    return kUsage;
  }
  const std::string group = name.substr(0, name.find(' '));
  return UsageError(environment, absl::StrCat("there is no command \"", name, "\"", HintFor(name)),
                    IsGroup(group) ? "help " + group : "--help");
}

ExitCode Help(const std::vector<std::string>& words, const Environment& environment) {
  const std::string name = absl::StrJoin(words, " ");
  if (name.empty()) {
    PrintOverview(*environment.out);
    return kOk;
  }
  if (const Command* command = FindCommand(name)) {
    PrintCommandHelp(*command, *environment.out);
    return kOk;
  }
  if (PrintGroupHelp(name, *environment.out) || PrintTopicHelp(name, *environment.out)) return kOk;
  return UnknownCommand(name, environment);
}

// Checks how many arguments there are.
std::string ArgumentProblem(const Command& command, size_t count) {
  if (count < static_cast<size_t>(command.min_arguments)) {
    return absl::StrCat(
        "needs ", command.min_arguments,
        command.min_arguments == 1 ? " argument: " : " arguments: ", command.arguments);
  }
  if (command.max_arguments < 0 || count <= static_cast<size_t>(command.max_arguments)) return "";
  return absl::StrCat("takes at most ", command.max_arguments, " arguments, not ", count,
                      " (quote a value that has blanks in it)");
}

ExitCode RunIfUnambiguous(const Command& command, const ParsedFlags& flags, const Chosen& chosen,
                          const Environment& environment) {
  const absl::Status clear = CheckClusterChoice(command, flags, chosen.rest, environment);
  if (!clear.ok()) return UsageError(environment, std::string(clear.message()), "help flags");
  return RunCommand(command, flags, environment);
}

ExitCode RunCompose(const Chosen& chosen, Environment environment);

ExitCode CompleteCompose(Chosen chosen, const Environment& environment) {
  const auto first = chosen.rest.begin() + static_cast<std::ptrdiff_t>(chosen.position);
  const ComposeCompletion completion = CompleteComposeLine({first + 1, chosen.rest.end()});
  for (const std::string& word : completion.candidates) *environment.out << word << "\n";
  if (completion.listing) {
    chosen.rest.resize(chosen.position);
    chosen.rest.insert(chosen.rest.end(), completion.listing->begin(), completion.listing->end());
    RunCompose(chosen, environment);
  }
  // The shell completes file names after ":0", as the values of flags need, but not after ":4".
  *environment.out << (completion.listing ? ":4\n" : ":0\n");
  return kOk;
}

// `chosen` has kvctl's own flags, and then the words after `compose`.
ExitCode RunCompose(const Chosen& chosen, Environment environment) {
  environment.dialect = Dialect::kCompose;
  const auto first = chosen.rest.begin() + static_cast<std::ptrdiff_t>(chosen.position);
  if (first != chosen.rest.end() && *first == "__complete")
    return CompleteCompose(chosen, environment);
  std::vector<std::string> words = FlagsOfComposeVariables(environment);
  words.insert(words.end(), first, chosen.rest.end());
  const auto line = ReadComposeLine(words);
  if (!line.ok())
    return UsageError(environment, std::string(line.status().message()), "compose --help");
  if (line->asks_for_help || line->verb == nullptr) {
    *environment.out << (line->verb != nullptr ? ComposeVerbHelp(*line->verb) : ComposeOverview());
    return kOk;
  }
  const Command command = CommandOfComposeVerb(*line->verb);
  words.assign(chosen.rest.begin(), first);
  words.insert(words.end(), line->words.begin(), line->words.end());
  const auto flags = ResolveFlags(command, words, environment);
  if (!flags.ok())
    return UsageError(environment, std::string(flags.status().message()), "compose --help");
  return RunIfUnambiguous(command, *flags, chosen, environment);
}

absl::StatusOr<ParsedFlags> ReadLine(const Command& command, std::vector<std::string> words,
                                     const Environment& environment) {
  if (auto clear = ReadAmbiguousFlags(command, environment, &words); !clear.ok()) return clear;
  auto flags = ResolveFlags(command, words, environment);
  if (!flags.ok()) return flags;
  const std::string problem = ArgumentProblem(command, flags->arguments().size());
  if (problem.empty()) return flags;
  return absl::InvalidArgumentError(absl::StrCat("kvctl ", command.name, " ", problem));
}

ExitCode RunChosen(const Chosen& chosen, const Environment& environment) {
  const Command& command = *chosen.command;
  const auto flags = ReadLine(command, chosen.rest, environment);
  if (flags.ok()) return RunIfUnambiguous(command, *flags, chosen, environment);
  if (const std::optional<Command> second = SecondMeaningOf(command)) {
    const auto second_flags = ReadLine(*second, chosen.rest, environment);
    if (second_flags.ok()) return RunIfUnambiguous(*second, *second_flags, chosen, environment);
  }
  return UsageError(environment, std::string(flags.status().message()), "help " + command.name);
}

ExitCode RunWords(const std::vector<std::string>& words, const Environment& environment) {
  Chosen chosen = Choose(words);
  const auto leading_end = chosen.rest.begin() + static_cast<std::ptrdiff_t>(chosen.position);
  // Whoever types `kvctl -v down` asks for a verbose run rather than for the removal of volumes.
  // A script keeps the meaning that the line has always had.
  if (environment.in_is_terminal && environment.err_is_terminal && chosen.command != nullptr &&
      Contains({chosen.rest.begin(), leading_end}, {"-v"})) {
    return UsageError(environment,
                      "-v before the command is refused, because `down -v` removes volumes; put it "
                      "after the command if you mean that",
                      "help " + chosen.command->name);
  }
  if (chosen.command != nullptr && chosen.command->name == "compose")
    return RunCompose(chosen, environment);
  const bool asks_for_help = Contains(OwnWords(chosen), {"--help", "-h", "-help"});
  if (chosen.group == "help" || (chosen.command == nullptr && chosen.group.empty())) {
    const bool asked = asks_for_help || chosen.group == "help";
    if (!asked && Contains(chosen.rest, {"--version", "-v", "-version"})) {
      return RunWords({"version"}, environment);
    }
    if (!asked && !chosen.rest.empty()) {
      return UsageError(environment, "no command was given", "--help");
    }
    if (chosen.group != "help" || asks_for_help) return Help({}, environment);
    const auto flags = ParseFlags(LeadingFlags(), chosen.rest);
    if (!flags.ok()) {
      return UsageError(environment, std::string(flags.status().message()), "--help");
    }
    return Help(flags->arguments(), environment);
  }
  if (asks_for_help) {
    return Help({chosen.command != nullptr ? chosen.command->name : chosen.group}, environment);
  }
  if (chosen.command == nullptr) return UnknownCommand(chosen.group, environment);
  return RunChosen(chosen, environment);
}

}  // namespace

ExitCode Run(const std::vector<std::string>& words, const Environment& environment) {
  const ExitCode code = RunWords(words, environment);
  environment.out->flush();
  if (code != kOk || environment.out->good()) return code;
  // A full disk must not look like a whole answer.
  *environment.err << "kvctl: the output could not be written\n";
  return kFailed;
}

}  // namespace keelson::kvctl
