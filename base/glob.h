// Patterns over keys: `?` matches one character except a slash, `*` any run without a slash, and
// `**` any run. A backslash makes the next character literal.
#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson {

// Immutable, so any thread may use it. A match takes time in proportion to the key's length.
class Glob {
 public:
  // The limit for literal bytes and question marks behind the first wildcard.
  static constexpr size_t kMaxTailBytes = 255;

  // The bytes that all matching keys begin with.
  struct Literal {
    std::string text;
    size_t pattern_bytes = 0;  // the whole pattern if it has no wildcard
  };
  static Literal LiteralOf(std::string_view pattern);

  // Returns the pattern that matches only `text`.
  static std::string Escape(std::string_view text);

  // InvalidArgument says what is wrong with the pattern.
  static absl::StatusOr<Glob> Parse(std::string_view pattern);

  bool Matches(std::string_view key) const;

 private:
  // Bit N is set if the first N positions of the tail have matched.
  using States = std::bitset<kMaxTailBytes + 1>;

  Glob() = default;
  void AddLiteral(char byte);

  std::string literal_;
  size_t positions_ = 0;
  std::array<uint8_t, 256> row_of_byte_{};     // in `literals_`
  std::vector<States> literals_ = {States()};  // the positions of each byte; row 0 has none
  States question_marks_;
  States stars_;
  States double_stars_;
};

}  // namespace keelson
