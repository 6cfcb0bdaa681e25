#include "kvctl/compose/command_line.h"

#include <deque>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/nearest.h"
#include "base/try.h"

namespace keelson::kvctl {
namespace {

// kvctl's --context is accepted at every position.
std::vector<FlagSpec> WithContextFlag(std::vector<FlagSpec> specs) {
  specs.push_back({.name = "context", .kind = FlagSpec::Kind::kString});
  return specs;
}

// Reads the words before the verb, or those after it.
class PartReader {
 public:
  // `rest` loses the words that are read.
  PartReader(std::vector<FlagSpec> specs, std::deque<std::string>* rest)
      : specs_(WithContextFlag(std::move(specs))), rest_(*rest) {}

  // Reads flags and arguments. With `stop_at_argument`, it leaves the first argument and the rest.
  absl::Status Read(bool stop_at_argument) {
    while (!rest_.empty()) {
      const bool is_flag = rest_.front().size() > 1 && rest_.front()[0] == '-';
      if (!is_flag && stop_at_argument) break;
      const std::string word = Take();
      if (word == "--") break;
      if (!is_flag) {
        arguments.push_back(word);
      } else if (auto status = word[1] == '-' ? ReadLong(word) : ReadShort(word); !status.ok()) {
        return status;
      }
    }
    return ParseFlags(specs_, flags).status();
  }

  std::vector<std::string> flags;  // as --NAME=VALUE
  std::vector<std::string> arguments;
  bool asks_for_help = false;

 private:
  std::string Take() {
    std::string word = std::move(rest_.front());
    rest_.pop_front();
    return word;
  }

  absl::Status Add(const FlagSpec& spec, std::optional<std::string> value) {
    if (!value && spec.kind != FlagSpec::Kind::kBool && rest_.empty()) {
      return absl::InvalidArgumentError(absl::StrCat("--", ComposeNameOf(spec), " needs a value"));
    }
    if (!value) value = spec.kind == FlagSpec::Kind::kBool ? "true" : Take();
    flags.push_back(absl::StrCat("--", spec.name, "=", *value));
    return absl::OkStatus();
  }

  absl::Status ReadLong(const std::string& word) {
    const size_t equals = word.find('=');
    const std::string name = word.substr(2, equals == std::string::npos ? equals : equals - 2);
    asks_for_help |= name == "help";
    if (name == "help") return absl::OkStatus();
    std::vector<std::string> names;
    for (const FlagSpec& spec : specs_) {
      if (spec.name == name || absl::c_linear_search(spec.aliases, name)) {
        return equals == std::string::npos ? Add(spec, {}) : Add(spec, word.substr(equals + 1));
      }
      names.push_back(ComposeNameOf(spec));
    }
    const bool is_global = absl::c_any_of(
        ComposeGlobalFlags(), [&name](const FlagSpec& spec) { return spec.name == name; });
    const std::string nearest = Nearest(name, names);
    const std::string hint = nearest.empty() ? "" : absl::StrCat("; did you mean --", nearest, "?");
    return absl::InvalidArgumentError(
        absl::StrCat("unknown flag --", name, is_global ? "; put it before the verb" : hint));
  }

  // "-dt5" is --detach and --timeout=5.
  absl::Status ReadShort(const std::string& word) {
    for (size_t at = 1; at < word.size(); ++at) {
      const std::string letter(1, word[at]);
      asks_for_help |= letter == "h";
      if (letter == "h") continue;
      const auto spec =
          absl::c_find_if(specs_, [&](const FlagSpec& one) { return one.short_name == letter; });
      if (spec == specs_.end()) {
        return absl::InvalidArgumentError(absl::StrCat("unknown flag -", letter, " in ", word));
      }
      const std::string tail = word.substr(at + 1);
      if (tail.starts_with("=")) return Add(*spec, tail.substr(1));
      if (spec->kind != FlagSpec::Kind::kBool && !tail.empty()) return Add(*spec, tail);
      KEELSON_TRY(Add(*spec, {}));
    }
    return absl::OkStatus();
  }

  const std::vector<FlagSpec> specs_;
  std::deque<std::string>& rest_;
};

absl::Status UnknownVerb(const std::string& name) {
  std::vector<std::string> names;
  for (const ComposeVerb& verb : ComposeVerbs()) names.push_back(verb.name);
  const std::string nearest = Nearest(name, names);
  return absl::InvalidArgumentError(
      absl::StrCat("Docker Compose has no command \"", name, "\"",
                   nearest.empty() ? "" : absl::StrCat("; did you mean \"", nearest, "\"?")));
}

bool ConcernsVerb(const FlagSpec& global) {
  return global.refusal.empty() && global.name != "version";
}

absl::Status CheckLine(const ComposeVerb& verb, const std::vector<std::string>& words) {
  KEELSON_TRY_VALUE(flags, ParseFlags(WithContextFlag(FlagsOfComposeLine(verb)), words));
  const auto count = static_cast<int>(flags.arguments().size());
  if (count < verb.min_arguments || (verb.max_arguments >= 0 && count > verb.max_arguments)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "`", verb.name, "` takes ", verb.arguments.empty() ? "no arguments" : verb.arguments));
  }
  if (flags.Bool("dry-run") && verb.dry_run == ComposeVerb::DryRun::kRefused) {
    return absl::InvalidArgumentError(
        absl::StrCat("--dry-run: `", verb.name,
                     "` has no plan to show; `ps` lists the containers, and `up --dry-run` shows "
                     "what a deployment would do"));
  }
  if (flags.Bool("all-resources") && verb.name != "config") {
    return absl::InvalidArgumentError(
        "--all-resources: a host creates a network or volume when a container needs it; use "
        "`kvctl volume create` for a volume");
  }
  return absl::OkStatus();
}

absl::StatusOr<ComposeLine> ReadVerb(ComposeLine line, std::deque<std::string> rest) {
  const ComposeVerb& verb = *line.verb;
  if (!verb.refusal.empty()) {
    line.asks_for_help |= absl::c_linear_search(rest, "--help");
    if (line.asks_for_help) return line;
    return absl::InvalidArgumentError(
        absl::StrCat("`", verb.name, "` is not available: ", verb.refusal));
  }
  std::vector<FlagSpec> specs = verb.flags;
  specs.push_back(DryRunFlag());
  PartReader own(std::move(specs), &rest);
  const absl::Status status = own.Read(verb.runs_program);
  line.asks_for_help |= own.asks_for_help;
  if (line.asks_for_help) return line;
  if (!status.ok()) return status;
  line.words.insert(line.words.end(), own.flags.begin(), own.flags.end());
  line.words.emplace_back("--");
  line.words.insert(line.words.end(), own.arguments.begin(), own.arguments.end());
  line.words.insert(line.words.end(), rest.begin(), rest.end());
  KEELSON_TRY(CheckLine(verb, line.words));
  return line;
}

}  // namespace

std::vector<FlagSpec> FlagsOfComposeLine(const ComposeVerb& verb) {
  std::vector<FlagSpec> flags = verb.flags;
  for (FlagSpec& flag : flags) flag.aliases.clear();
  for (FlagSpec flag : ComposeGlobalFlags()) {
    const bool is_own =
        absl::c_any_of(verb.flags, [&](const FlagSpec& own) { return own.name == flag.name; });
    flag.aliases.clear();
    if (ConcernsVerb(flag) && !is_own) flags.push_back(std::move(flag));
  }
  return flags;
}

absl::StatusOr<ComposeLine> ReadComposeLine(const std::vector<std::string>& words) {
  std::deque<std::string> rest(words.begin(), words.end());
  PartReader globals(ComposeGlobalFlags(), &rest);
  KEELSON_TRY(globals.Read(/*stop_at_argument=*/true));
  ComposeLine line{.asks_for_help = globals.asks_for_help};
  if (absl::c_linear_search(globals.flags, "--version=true")) rest = {"version"};
  if (!rest.empty() && rest.front() == "help") {
    line.asks_for_help = true;
    rest.pop_front();
  }
  if (rest.empty()) return line;
  line.verb = FindComposeVerb(rest.front());
  if (line.verb == nullptr) return UnknownVerb(rest.front());
  rest.pop_front();
  for (const std::string& word : globals.flags) {
    const bool concerns_verb = absl::c_any_of(ComposeGlobalFlags(), [&word](const FlagSpec& flag) {
      return ConcernsVerb(flag) && word.starts_with(absl::StrCat("--", flag.name, "="));
    });
    if (concerns_verb || word.starts_with("--context=")) line.words.push_back(word);
  }
  return ReadVerb(std::move(line), std::move(rest));
}

}  // namespace keelson::kvctl
