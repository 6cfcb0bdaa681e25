// Makes users' text safe to show: it must not begin a line or send a command to a terminal.
// Control characters are C0, DEL and C1 (U+0080 to U+009F).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace keelson {

// Returns the length of the first character of `text`; 0 if it is a control character or not UTF-8.
size_t PrintableLength(std::string_view text);

// Writes control characters and invalid UTF-8 as \n, \r, \t or \xNN. Backslashes stay, so a second
// call changes nothing.
std::string EscapeControls(std::string_view text);

// The same for a message of several lines: line feeds and tabs stay.
std::string EscapeMessage(std::string_view text);

// Writes DEL and C1, which JSON allows in strings, as \u00NN. The value of `json` does not change.
std::string EscapeJsonControls(std::string_view json);

}  // namespace keelson
