// YAML of what JSON can say.
#pragma once

#include <string>

#include "base/json_value.h"

namespace keelson::kvctl {

enum class YamlStyle {
  kQuoted,  // "---" in front, texts in double quotes
  kPlain,   // for people: quotes only where a reader could take a text for something else
};

// One document in block style, the members in their order. Every reader of YAML gets from it what a
// reader of JSON gets from the JSON.
std::string ToYaml(const JsonValue& value, YamlStyle style = YamlStyle::kQuoted);

}  // namespace keelson::kvctl
