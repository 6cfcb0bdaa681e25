// JSON for people.
#pragma once

#include <string>

#include "base/json_value.h"

namespace keelson {

// Returns `value` with a line for each member and item. Each level is indented by `step` more than
// `margin`. The text does not end with a line end.
inline std::string ToIndentedJson(const JsonValue& value, const std::string& step = "  ",
                                  const std::string& margin = "") {
  if (value.items.empty() && value.members.empty()) return ToJson(value);
  const std::string inner = margin + step;
  std::string text = value.is_array() ? "[" : "{";
  const auto begin_line = [&] { text.append(text.size() > 1 ? ",\n" : "\n").append(inner); };
  for (const JsonValue& item : value.items) {
    begin_line();
    text += ToIndentedJson(item, step, inner);
  }
  for (const auto& [name, member] : value.members) {
    begin_line();
    text.append(ToJson(JsonValue::Text(name))).append(": ");
    text += ToIndentedJson(member, step, inner);
  }
  return text.append("\n").append(margin).append(value.is_array() ? "]" : "}");
}

}  // namespace keelson
