// The help of `kvctl compose`, and the manual's page about its verbs and flags.
#pragma once

#include <string>

#include "kvctl/compose/verbs.h"

namespace keelson::kvctl {

std::string ComposeOverview();
std::string ComposeVerbHelp(const ComposeVerb& verb);

// Returns the text of docs/reference/compose-reference.md.
std::string ComposeReference();

// Breaks `text` into lines of at most 100 columns. The first line continues at column `indent`, and
// the others are indented that far. The result ends with a newline.
std::string WrapText(const std::string& text, size_t indent = 0);

}  // namespace keelson::kvctl
