#include "server/kvd/flag_sources.h"

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/flag_reader.h"
#include "base/view.h"

namespace keelson::server {
namespace {

absl::Status UnknownFlag(std::string_view name) {
  return absl::InvalidArgumentError(absl::StrCat("flag provided but not defined: --", ToAbsl(name),
                                                 " (did you mean --", ToAbsl(NearestFlag(name)),
                                                 "?)"));
}

// By flag: how it was written.
using Spellings = std::map<std::string_view, std::string>;

// A flag twice is the last one; in two spellings it is no longer clear what is meant.
absl::Status NoteSpelling(const Flag& flag, std::string_view name, Spellings* spellings) {
  const auto [first, is_new] = spellings->emplace(flag.name, name);
  if (is_new || first->second == name) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("--", first->second, " and --", ToAbsl(name),
                                                    " are the same flag; give --",
                                                    ToAbsl(flag.name), " only"));
}

// "ETCD_MAX_TXN_OPS" for "max-txn-ops".
std::string VariableOf(std::string_view flag) {
  std::string name = absl::StrCat("ETCD_", absl::AsciiStrToUpper(ToAbsl(flag)));
  std::replace(name.begin(), name.end(), '-', '_');
  return name;
}

// The flag that a variable sets; null for what is none.
const Flag* FlagOfVariable(const std::string& variable) {
  std::string name = absl::AsciiStrToLower(variable.substr(std::string_view("ETCD_").size()));
  std::replace(name.begin(), name.end(), '_', '-');
  const Flag* flag = name == "version" || name == "help" ? nullptr : FindFlag(name);
  // The name must be written as it is: "ETCD_max_txn_ops" is none.
  if (flag != nullptr && VariableOf(name) != variable) return nullptr;
  return flag;
}

// Whether an image of etcd protects the store by this variable.
bool AsksForProtection(absl::string_view name) {
  return name == "ALLOW_NONE_AUTHENTICATION" ||
         (absl::StartsWith(name, "ETCD_") &&
          (absl::StrContains(name, "PASSWORD") || absl::StrContains(name, "USER")));
}

}  // namespace

void Take(const Flag& flag, std::string_view value, const std::string& setting, KvdFlags* flags,
          GivenFlags* given, Problems* problems) {
  const absl::Status status = Assign(flag, value, flags);
  given->insert(flag.name);
  flags->given_values[std::string(flag.name)] = value;
  if (absl::IsFailedPrecondition(status)) {
    problems->Refuse(setting, flag.help);
  } else if (!status.ok()) {
    const std::string written = absl::StrCat("--", ToAbsl(flag.name));
    const std::string where = setting == written ? "" : absl::StrCat(setting, ": ");
    problems->Add(absl::Status(status.code(), absl::StrCat(where, status.message())));
  }
}

void TakeArguments(const std::vector<std::string>& arguments, KvdFlags* flags, GivenFlags* given,
                   Problems* problems) {
  Spellings spellings;
  for (FlagReader reader(arguments); reader.Next();) {
    if (!reader.is_flag()) {
      problems->Add(absl::OutOfRangeError(
          absl::StrCat("'", reader.word(), "' is not a valid flag; kvd takes flags only")));
      continue;
    }
    const std::string name = reader.name() == "h" ? "help" : reader.name();
    const Flag* flag = FindFlag(name);
    if (flag == nullptr) {
      problems->Add(UnknownFlag(name));
      reader.SkipLikelyValue();
      continue;
    }
    const auto value = IsBool(*flag) ? reader.SwitchValue() : reader.TakeValue();
    if (!value) {
      problems->Add(absl::InvalidArgumentError(absl::StrCat("flag needs an argument: --", name)));
      continue;
    }
    Take(*flag, *value, absl::StrCat("--", ToAbsl(flag->name)), flags, given, problems);
    problems->Add(NoteSpelling(*flag, name, &spellings));
  }
}

void TakeEnvironment(const std::vector<std::string>& environment, KvdFlags* flags,
                     GivenFlags* given, Problems* problems) {
  const GivenFlags on_command_line = *given;
  for (const std::string& pair : environment) {
    if (!absl::StartsWith(pair, "ETCD_")) continue;
    const std::string name = pair.substr(0, pair.find('='));
    const std::string value = pair.substr(std::min(name.size() + 1, pair.size()));
    const Flag* flag = FlagOfVariable(name);
    if (flag == nullptr) {
      if (AsksForProtection(name)) continue;  // WarnOfOpenStore tells of it
      flags->warnings.push_back(absl::StrCat("unrecognized environment variable: ", name));
    } else if (on_command_line.contains(flag->name)) {
      flags->warnings.push_back(absl::StrCat("environment variable ", name, " is not used: --",
                                             ToAbsl(flag->name), " takes precedence"));
    } else if (!value.empty()) {
      Take(*flag, value, name, flags, given, problems);
    }
  }
}

void WarnOfOpenStore(const std::vector<std::string>& environment, KvdFlags* flags) {
  std::vector<std::string> asked;
  for (const std::string& pair : environment) {
    const std::string name = pair.substr(0, pair.find('='));
    if (AsksForProtection(name) && FlagOfVariable(name) == nullptr) asked.push_back(name);
  }
  if (asked.empty()) return;
  flags->warnings.insert(
      flags->warnings.begin(),
      absl::StrCat("the store is open to everyone who reaches ", flags->listen_client_urls,
                   " unless `kvctl auth enable` was run or clients need certificates: kvd ignores ",
                   absl::StrJoin(asked, ", ")));
}

}  // namespace keelson::server
