#include "kvctl/compose/reference.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"

namespace keelson::kvctl {
namespace {

std::string SpellingOf(const FlagSpec& flag) {
  return absl::StrCat(flag.short_name.empty() ? "" : absl::StrCat("-", flag.short_name, ", "), "--",
                      ComposeNameOf(flag), flag.value_name.empty() ? "" : " ", flag.value_name);
}

std::string EffectOf(const FlagSpec& flag) {
  if (!flag.refusal.empty()) return "refused: " + flag.refusal;
  const bool has_default = !flag.fallback.empty() && flag.kind != FlagSpec::Kind::kBool;
  return has_default ? absl::StrCat(flag.help, " (default ", flag.fallback, ")") : flag.help;
}

std::string FlagLines(const std::vector<FlagSpec>& flags) {
  constexpr size_t kColumn = 36;
  std::string text;
  for (const FlagSpec& flag : flags) {
    if (flag.hidden) continue;
    std::string left = absl::StrCat(flag.short_name.empty() ? "      " : "  ", SpellingOf(flag));
    const bool fits = left.size() + 2 <= kColumn;
    left += fits ? std::string(kColumn - left.size(), ' ') : "\n" + std::string(kColumn, ' ');
    absl::StrAppend(&text, left, WrapText(EffectOf(flag), kColumn));
  }
  return text;
}

std::string FlagTable(const std::vector<FlagSpec>& flags) {
  if (flags.empty()) return "";
  const auto cell = [](const std::string& text) {
    return absl::StrReplaceAll(text, {{"|", "\\|"}});
  };
  std::string text = "\n| flag | effect |\n|---|---|\n";
  for (const FlagSpec& flag : flags) {
    absl::StrAppend(&text, "| `", cell(SpellingOf(flag)), "` | ", cell(EffectOf(flag)), " |\n");
  }
  return text;
}

std::string DescriptionOf(const ComposeVerb& verb) {
  if (!verb.refusal.empty()) return absl::StrCat("Not available: ", verb.refusal, ".");
  return absl::StrCat(verb.summary, ".", verb.note.empty() ? "" : " ", verb.note);
}

}  // namespace

std::string WrapText(const std::string& text, size_t indent) {
  constexpr size_t kWidth = 100;
  std::string wrapped;
  size_t column = indent;
  for (const absl::string_view word : absl::StrSplit(text, ' ')) {
    if (column > indent) {
      const bool fits = column + 1 + word.size() <= kWidth;
      wrapped += fits ? " " : "\n" + std::string(indent, ' ');
      column = fits ? column + 1 : indent;
    }
    absl::StrAppend(&wrapped, word);
    column += word.size();
  }
  return wrapped + "\n";
}

std::string ComposeOverview() {
  std::string text = absl::StrCat(
      "Usage: kvctl [GLOBAL FLAGS] compose [FLAGS] COMMAND [ARGUMENTS AND FLAGS]\n\n",
      WrapText(absl::StrCat(
          "Runs the command line of Docker Compose ", kComposeVersion,
          " on the cluster. Each command and flag works, or is refused with the reason. As in "
          "Compose, every error has the exit code 1. kvctl's own flags, such as --endpoints, go "
          "before `compose`.")),
      "\nCommands:\n");
  for (const ComposeVerb& verb : ComposeVerbs()) {
    absl::StrAppendFormat(&text, "  %-8s %s%s\n", verb.name, verb.summary,
                          verb.refusal.empty() ? "" : " (not available)");
  }
  return absl::StrCat(text, "\nFlags:\n", FlagLines(ComposeGlobalFlags()),
                      "\n`kvctl compose COMMAND --help` explains a command.\n");
}

std::string ComposeVerbHelp(const ComposeVerb& verb) {
  return absl::StrCat("Usage: kvctl compose ", verb.name, verb.flags.empty() ? "" : " [FLAGS]",
                      verb.arguments.empty() ? "" : " ", verb.arguments, "\n\n",
                      WrapText(DescriptionOf(verb)), verb.flags.empty() ? "" : "\nFlags:\n",
                      FlagLines(verb.flags));
}

std::string ComposeReference() {
  std::string text = absl::StrCat(
      "# The commands and flags of `kvctl compose`\n\nThis page covers Docker Compose ",
      kComposeVersion,
      ". It is generated from the table in `kvctl/compose`.\n[Scripts for Docker "
      "Compose](../applications/compose-scripts.md) is the introduction.\n\n## Flags before the "
      "command\n",
      FlagTable(ComposeGlobalFlags()));
  for (const ComposeVerb& verb : ComposeVerbs()) {
    absl::StrAppend(&text, "\n## `", verb.name, verb.arguments.empty() ? "" : " ", verb.arguments,
                    "`\n\n", DescriptionOf(verb), "\n", FlagTable(verb.flags));
  }
  return text;
}

}  // namespace keelson::kvctl
