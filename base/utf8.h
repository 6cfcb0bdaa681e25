// Well-formed UTF-8 (RFC 3629).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace keelson {

// How many bytes the character at the front of `text` takes; 0 if there is no well-formed one.
size_t Utf8Length(std::string_view text);

bool IsUtf8(std::string_view text);

// REQUIRES: `character` is at most U+10FFFF.
void AppendUtf8(uint32_t character, std::string* text);

}  // namespace keelson
