// Docker Compose's verbs and flags. Parsing, help and the manual are all made from this table.
#pragma once

#include <string>
#include <vector>

#include "kvctl/cli/flags.h"

namespace keelson::kvctl {

// The version of Docker Compose whose command line the table has.
inline constexpr char kComposeVersion[] = "5.5.1";

// A flag works unless its `refusal` is set. It is `hidden` if Compose's own help leaves it out.
struct ComposeVerb {
  enum class DryRun {
    kRefused,
    kSame,  // the verb changes nothing anyway
    kPlan,  // the verb shows its plan
  };
  std::string name = {};
  std::string arguments = {};
  std::string summary = {};
  std::string note = {};     // how it differs from Compose on one engine
  std::string refusal = {};  // if set, the reason and an alternative
  std::vector<FlagSpec> flags = {};
  int min_arguments = 0;
  int max_arguments = -1;  // -1: any number
  DryRun dry_run = DryRun::kRefused;
  bool runs_program = false;  // the words after SERVICE are not kvctl's
};

// Sorted by name.
const std::vector<ComposeVerb>& ComposeVerbs();

// Returns null if there is no such verb.
const ComposeVerb* FindComposeVerb(const std::string& name);

// The flags before the verb. Only --dry-run may also follow it.
const std::vector<FlagSpec>& ComposeGlobalFlags();
FlagSpec DryRunFlag();

// Compose's --output has another name inside kvctl, whose own --output selects a format.
inline constexpr char kOutputFileFlag[] = "output-file";
std::string ComposeNameOf(const FlagSpec& flag);

// Returns `own`, followed by those flags of Compose's `verb` that have other names. A short name
// that already has a meaning in kvctl keeps that meaning.
std::vector<FlagSpec> WithComposeFlags(const std::string& verb, std::vector<FlagSpec> own);

}  // namespace keelson::kvctl
