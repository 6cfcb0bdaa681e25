#include "base/glob.h"

#include "absl/strings/str_cat.h"

namespace keelson {

Glob::Literal Glob::LiteralOf(std::string_view pattern) {
  Literal literal;
  size_t& at = literal.pattern_bytes;
  for (; at < pattern.size() && pattern[at] != '*' && pattern[at] != '?'; ++at) {
    if (pattern[at] == '\\' && at + 1 == pattern.size()) break;
    if (pattern[at] == '\\') ++at;
    literal.text.push_back(pattern[at]);
  }
  return literal;
}

std::string Glob::Escape(std::string_view text) {
  std::string pattern;
  for (const char byte : text) {
    if (byte == '*' || byte == '?' || byte == '\\') pattern.push_back('\\');
    pattern.push_back(byte);
  }
  return pattern;
}

absl::StatusOr<Glob> Glob::Parse(std::string_view pattern) {
  if (pattern.empty()) return absl::InvalidArgumentError("the pattern is empty");
  Glob glob;
  const Literal literal = LiteralOf(pattern);
  glob.literal_ = literal.text;
  for (size_t at = literal.pattern_bytes; at < pattern.size(); ++at) {
    if (pattern[at] == '*') {
      if (glob.stars_[glob.positions_]) glob.double_stars_.set(glob.positions_);
      glob.stars_.set(glob.positions_);
    } else if (glob.positions_ == kMaxTailBytes) {
      return absl::InvalidArgumentError(absl::StrCat("the pattern has more than ", kMaxTailBytes,
                                                     " bytes behind its first wildcard"));
    } else if (pattern[at] == '?') {
      glob.question_marks_.set(glob.positions_++);
    } else if (pattern[at] == '\\' && ++at == pattern.size()) {
      return absl::InvalidArgumentError(
          "the pattern ends in a backslash; write two of them to match a backslash");
    } else {
      glob.AddLiteral(pattern[at]);
    }
  }
  return glob;
}

void Glob::AddLiteral(char byte) {
  uint8_t& row = row_of_byte_[static_cast<uint8_t>(byte)];
  if (row == 0) {
    row = static_cast<uint8_t>(literals_.size());
    literals_.emplace_back();
  }
  literals_[row].set(positions_++);
}

// The shift-and algorithm (Baeza-Yates and Gonnet 1992), in which a star keeps a state alive.
bool Glob::Matches(std::string_view key) const {
  if (!key.starts_with(literal_)) return false;
  const States inside_characters = stars_ | question_marks_ << 1;
  States states(1);
  for (const char letter : key.substr(literal_.size())) {
    const auto byte = static_cast<uint8_t>(letter);
    const States& literals = literals_[row_of_byte_[byte]];
    if (letter == '/') {
      states = (states & literals) << 1 | (states & double_stars_);
    } else if ((byte & 0xc0) == 0x80) {  // continues a character of UTF-8
      states = (states & literals) << 1 | (states & inside_characters);
    } else {
      states = (states & (literals | question_marks_)) << 1 | (states & stars_);
    }
    if (states.none()) return false;
  }
  return states[positions_];
}

}  // namespace keelson
