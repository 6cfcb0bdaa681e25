// The parts of the table in verbs.h, and the functions that write its rows.
#pragma once

#include <string>
#include <vector>

#include "kvctl/compose/verbs.h"

namespace keelson::kvctl::rows {

// `names` is "detach" or "detach,d".
FlagSpec Switch(const std::string& names, std::string help);
FlagSpec Value(const std::string& names, std::string value_name, std::string help,
               std::string fallback = "");
FlagSpec Number(const std::string& names, std::string value_name, std::string help);
// A flag that may be repeated.
FlagSpec Values(const std::string& names, std::string value_name, std::string help);
FlagSpec Choice(const std::string& names, std::vector<std::string> choices, std::string help);

// These change a flag.
FlagSpec OnByDefault(FlagSpec flag);
FlagSpec Hidden(FlagSpec flag);
FlagSpec Alias(FlagSpec flag, std::string alias);

// The flag's help becomes the reason. Its default value and its `choices` are still accepted.
FlagSpec Refuse(FlagSpec flag);

FlagSpec Index();
FlagSpec Timeout();
FlagSpec Format();

std::vector<ComposeVerb> LifecycleVerbs();
std::vector<ComposeVerb> ContainerVerbs();
std::vector<ComposeVerb> ProjectVerbs();

}  // namespace keelson::kvctl::rows
