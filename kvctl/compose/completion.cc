#include "kvctl/compose/completion.h"

#include "absl/strings/match.h"
#include "kvctl/compose/command_line.h"
#include "kvctl/compose/verbs.h"

namespace keelson::kvctl {

ComposeCompletion CompleteComposeLine(std::vector<std::string> words) {
  const bool is_flag = !words.empty() && words.back().starts_with('-');
  if (!words.empty()) words.pop_back();
  // The shortest beginning of the line that has a verb ends with that verb.
  std::vector<std::string> globals;
  const ComposeVerb* verb = nullptr;
  for (const std::string& word : words) {
    std::vector<std::string> probe = globals;
    probe.insert(probe.end(), {word, "--help"});
    if (const auto line = ReadComposeLine(probe); line.ok()) verb = line->verb;
    if (verb != nullptr) break;
    globals.push_back(word);
  }
  ComposeCompletion completion;
  if (is_flag) {
    for (const FlagSpec& flag : verb != nullptr ? verb->flags : ComposeGlobalFlags()) {
      if (flag.refusal.empty()) completion.candidates.push_back("--" + ComposeNameOf(flag));
    }
  } else if (verb == nullptr) {
    for (const ComposeVerb& one : ComposeVerbs()) {
      if (one.refusal.empty()) completion.candidates.push_back(one.name);
    }
  } else if (absl::StrContains(verb->arguments, "SERVICE")) {
    globals.insert(globals.end(), {"--profile=*", "config", "--services"});
    completion.listing = globals;
  }
  return completion;
}

}  // namespace keelson::kvctl
